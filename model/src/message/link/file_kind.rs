//! Judges by its text whether a link can lead to the file that a header needs.
//!
//! Meta downloads the file only after it has accepted the message, so a wrong link fails for each
//! recipient in turn. A link that says nothing about its file gets the benefit of the doubt.

use super::{file_name, without_scheme};
use crate::message::MediaKind;

/// Endings of files, with the kind of header that can show them.
const ENDINGS: [(&str, Option<MediaKind>); 4] = [
    ("jpg jpeg png", Some(MediaKind::Image)),
    ("mp4 3gp", Some(MediaKind::Video)),
    (
        "pdf txt doc docx xls xlsx ppt pptx",
        Some(MediaKind::Document),
    ),
    ("htm html gif svg webp heic mov avi webm mp3 ogg zip", None),
];

/// Beginnings of links that open a page around a file.
const SHARING_PAGES: &str = "drive.google.com/ docs.google.com/ photos.google.com/ \
    photos.app.goo.gl/ dropbox.com/ 1drv.ms/ onedrive.live.com/ icloud.com/ we.tl/ canva.com/ \
    imgur.com/ ibb.co/ postimg.cc/ flickr.com/ pinterest.com/ instagram.com/ facebook.com/ \
    tiktok.com/ youtube.com/ youtu.be/ vimeo.com/";

/// With one of these in its link, such a service returns the file itself.
const DOWNLOAD_MARKS: [&str; 5] = ["dl=1", "raw=1", "export", "download", "/uc?"];

/// Returns whether a link plainly leads to something else than a file of this kind.
pub fn is_of_other_kind(link: &str, kind: MediaKind) -> bool {
    let address = without_scheme(link);
    let is_page = SHARING_PAGES
        .split(' ')
        .any(|page| address.starts_with(page))
        && !DOWNLOAD_MARKS.iter().any(|mark| address.contains(mark));
    let name = file_name(link).unwrap_or_default().to_ascii_lowercase();
    let ending = name.rsplit_once('.').map_or("", |(_, ending)| ending);
    let is_other = |(endings, shown_as): &(&str, Option<MediaKind>)| {
        *shown_as != Some(kind) && endings.split(' ').any(|known| known == ending)
    };
    is_page || ENDINGS.iter().any(is_other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plainly_wrong_links_are_doubted() {
        for (link, is_doubted) in [
            ("https://shop.example/Offer.PDF?v=2", true),
            ("https://shop.example/offer.html", true),
            ("https://drive.google.com/file/d/1a/view", true),
            ("https://www.dropbox.com/s/1a/offer.jpg?dl=0", true),
            ("https://www.dropbox.com/s/1a/offer.jpg?dl=1", false),
            ("https://i.imgur.com/1a.png", false),
            ("https://shop.example/picture.php?of=offer.pdf", false),
            ("https://shop.example/pictures/17", false),
        ] {
            assert_eq!(
                is_of_other_kind(link, MediaKind::Image),
                is_doubted,
                "{link}"
            );
        }
        let bill = "https://shop.example/bill.pdf";
        assert!(!is_of_other_kind(bill, MediaKind::Document));
    }
}
