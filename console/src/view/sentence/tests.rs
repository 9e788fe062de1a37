//! Renders every cause in both languages. `SCREENSHOTS` names a folder that gets the pages.

use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::{env, fs};

use askama::Template;
use axum::extract::Request;
use axum::response::Response;
use zajil_contract::causes::{self, Cause, code};
use zajil_contract::words::{
    CloseReason, ErrorCode, FailureReason, FaultCause, HoldScope, PauseCause, WaitCause,
    WaitReason, WarningKind,
};

use crate::api::ApiService;
use crate::site::Site;
use crate::texts::{WORDS, word};
use crate::view::trouble::Trouble;
use crate::visit::Visit;

/// Names and examples that Arabic writes in Latin letters, too.
const LATIN: &str = "AAC CMYK H RGB Meta Cloud API QR CSV UTF Excel JSON JPEG PNG MP PDF IP USD START http https \
    Asia Riyadh city Webhook URL Configure Webhooks";

#[derive(Template)]
#[template(path = "causes.html")]
struct Gallery<'a> {
    visit: &'a Visit,
    troubles: Vec<Trouble<'a>>,
    errors: Vec<&'a str>,
    causes: Vec<Cause>,
}

fn visit_in(language: &str) -> Visit {
    let api =
        tower::service_fn(|_: Request| async { Ok::<Response, Infallible>(Response::default()) });
    let request = http::Request::builder().header("accept-language", language);
    let head = request.body(()).unwrap().into_parts().0;
    Visit::new(Arc::new(Site::new(ApiService::new(api), None)), head)
}

/// Returns a cause with the values that the words for its code name.
fn example(code: &str) -> Cause {
    let value = |name| match name {
        "start" | "end" | "expiry" => "2027-01-05T09:30:09.016995Z",
        "columns" | "worksheets" => "`الجوال`, `الهاتف` and 3 more",
        "column" | "name" | "template" | "word" => "العرض",
        "first" | "second" | "person" => "+966501234567",
        "zone" => "Asia/Riyadh",
        _ => "3250",
    };
    let texts = causes::words(code).unwrap().texts.iter().flatten();
    let names = texts.flat_map(|text| text.value_names());
    Cause {
        code: code.to_owned(),
        values: names
            .map(|name| (name.to_owned(), value(name).to_owned()))
            .collect(),
        ..Cause::default()
    }
}

#[test]
fn every_code_of_the_api_has_words() {
    let causes = [
        CloseReason::WORDS,
        FailureReason::WORDS,
        FaultCause::WORDS,
        PauseCause::WORDS,
        WaitCause::WORDS,
        WarningKind::WORDS,
    ];
    let causes = causes.concat();
    for (list, codes) in [
        ("cause", causes.as_slice()),
        ("error", ErrorCode::WORDS),
        ("held", HoldScope::WORDS),
    ] {
        for code in codes {
            assert!(word(list, code).is_some(), "{list} lacks {code}");
        }
    }
    for code in [WaitReason::WORDS, PauseCause::WORDS].concat() {
        assert!(WaitCause::WORDS.contains(&code), "{code}");
    }
}

/// The build of the catalogue checks all other codes, but cannot see the words of the console.
#[test]
fn codes_that_are_explained_as_states_have_words() {
    for words in causes::WORDS.iter().filter(|words| words.texts.is_none()) {
        assert!(word("cause", words.code).is_some(), "{}", words.code);
    }
}

#[test]
fn no_cause_shows_a_path_a_flag_or_english() {
    let mut reasons = Vec::from_iter(WORDS["cause"].keys().map(String::as_str));
    reasons.sort_unstable();
    for language in ["en", "ar"] {
        let visit = visit_in(language);
        let gallery = Gallery {
            visit: &visit,
            troubles: reasons
                .iter()
                .map(|&reason| Trouble {
                    reason,
                    ..Trouble::default()
                })
                .collect(),
            errors: ErrorCode::WORDS.to_vec(),
            causes: causes::WORDS
                .iter()
                .map(|words| example(words.code))
                .collect(),
        };
        let page = gallery.render().unwrap();
        if let Some(folder) = env::var_os("SCREENSHOTS") {
            fs::create_dir_all(&folder).unwrap();
            fs::write(
                Path::new(&folder).join(format!("causes-{language}.html")),
                &page,
            )
            .unwrap();
        }
        for (_, text) in page.split('<').filter_map(|tag| tag.split_once('>')) {
            for sign in [
                "`", "--", "_", "zajil ", "POST", "batch", "instance", "T09:30",
            ] {
                assert!(!text.contains(sign), "{text}");
            }
            let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
            let is_allowed =
                |word: &str| word.is_empty() || LATIN.split(' ').any(|name| name == word);
            assert!(language == "en" || words.all(is_allowed), "{text}");
        }
    }
}

#[test]
fn reworded_sentence_is_explained_as_before() {
    for visit in ["en", "ar"].map(visit_in) {
        let [usual, reworded] = ["", "Quite other words."].map(|message| {
            let message = message.to_owned();
            visit.tell(&Cause {
                message,
                ..example(code::TOO_LONG)
            })
        });

        assert!(usual.text.contains("3,250"), "{}", usual.text);
        assert_eq!((reworded.text, reworded.quote), (usual.text, String::new()));
    }
}

#[test]
fn cause_of_a_newer_node_is_quoted() {
    let cause = Cause {
        code: "brand_new".to_owned(),
        message: "Brand new.".to_owned(),
        ..Cause::default()
    };

    assert_eq!(visit_in("ar").tell(&cause).quote, "Brand new.");
    assert_eq!(visit_in("ar").say(&cause), "Brand new.");
}

#[test]
fn value_with_braces_stays_text() {
    let mut cause = example(code::EMPTY_CELLS);
    cause
        .values
        .insert("column".to_owned(), "{rows}".to_owned());

    let said = visit_in("en").say(&cause);

    assert!(said.contains("{rows}") && said.contains("3,250"), "{said}");
}
