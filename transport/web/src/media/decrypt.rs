//! Decrypts a file in parts: AES-256-CBC, followed by ten bytes of its HMAC-SHA256. The library
//! does that only on a thread that it blocks.

use std::{io, mem};

use aes::Aes256;
use aes::cipher::{Block, BlockCipherDecrypt, KeyInit};
use ring::hmac;
use whatsapp_rust::wacore::download::{DownloadUtils, MediaType};

const BLOCK: usize = 16;
const MAC: usize = 10;

/// The last block may be all padding. With two, no reader has a whole file before its check.
const HELD_BACK: usize = 2 * BLOCK + MAC;

pub(super) struct Decryptor {
    cipher: Aes256,
    mac: hmac::Context,
    previous: [u8; BLOCK],
    pending: Vec<u8>,
}

impl Decryptor {
    pub(super) fn new(key: &[u8], kind: MediaType) -> Option<Self> {
        let (iv, cipher_key, mac_key) = DownloadUtils::get_media_keys(key, kind).ok()?;
        let mut mac = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &mac_key));
        mac.update(&iv);
        Some(Self {
            cipher: Aes256::new(&cipher_key.into()),
            mac,
            previous: iv,
            pending: Vec::new(),
        })
    }

    pub(super) fn update(&mut self, part: &[u8]) -> Vec<u8> {
        self.pending.extend_from_slice(part);
        self.decrypt_all_but(HELD_BACK)
    }

    pub(super) fn finish(&mut self) -> io::Result<Vec<u8>> {
        let mut plain = self.decrypt_all_but(MAC);
        let expected = self.mac.clone().sign();
        let pairs = self.pending.iter().zip(expected.as_ref());
        let difference = pairs.fold(0, |all, (a, b)| all | (a ^ b));
        let padding = usize::from(plain.last().copied().unwrap_or(0));
        if self.pending.len() != MAC || difference != 0 || !(1..=BLOCK).contains(&padding) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the file is not the one that was sent",
            ));
        }
        plain.truncate(plain.len() - padding);
        Ok(plain)
    }

    fn decrypt_all_but(&mut self, kept: usize) -> Vec<u8> {
        let length = self.pending.len().saturating_sub(kept) / BLOCK * BLOCK;
        let rest = self.pending.split_off(length);
        let mut data = mem::replace(&mut self.pending, rest);
        self.mac.update(&data);
        for bytes in data.as_chunks_mut::<BLOCK>().0 {
            let mut block: Block<Aes256> = (*bytes).into();
            self.cipher.decrypt_block(&mut block);
            let previous = u128::from_ne_bytes(mem::replace(&mut self.previous, *bytes));
            *bytes = (u128::from_ne_bytes(block.into()) ^ previous).to_ne_bytes();
        }
        data
    }
}

#[cfg(test)]
mod tests {
    use whatsapp_rust::wacore::upload::encrypt_media;

    use super::*;

    fn round_trip(file: &[u8], part: usize, damage: impl Fn(&mut Vec<u8>)) -> Option<Vec<u8>> {
        let mut sent = encrypt_media(file, MediaType::Image).unwrap();
        damage(&mut sent.data_to_upload);
        let mut decryptor = Decryptor::new(&sent.media_key, MediaType::Image).unwrap();
        let parts = sent.data_to_upload.chunks(part);
        let unchecked: Vec<_> = parts.flat_map(|part| decryptor.update(part)).collect();
        assert!(unchecked.len() < file.len().max(1));
        Some([unchecked, decryptor.finish().ok()?].concat())
    }

    #[test]
    fn any_length_is_decrypted_in_any_parts() {
        for length in 0..70 {
            let file: Vec<u8> = (0..length).collect();
            for part in [1, 16, 23, 200] {
                assert_eq!(round_trip(&file, part, |_| {}).unwrap(), file);
            }
        }
    }

    #[test]
    fn changed_or_cut_file_is_refused() {
        for at in 0..74 {
            assert_eq!(round_trip(&[7; 48], 9, |bytes| bytes[at] ^= 1), None);
            assert_eq!(round_trip(&[7; 48], 9, |bytes| bytes.truncate(at)), None);
        }
    }
}
