//! Streaming text decoder that detects the encoding: UTF-8, UTF-16 or a Windows code page.
//!
//! The first [`WINDOW`] bytes show whether the text is UTF-16. Otherwise, the encoding is chosen at
//! the first letter outside ASCII, from the [`WINDOW`] bytes that start there. So the result does
//! not depend on the sizes of the pieces in which the bytes arrive.

use encoding_rs::{DecoderResult, Encoding};
use zajil_model::problem;

use crate::error::ListError;
use crate::workbook::is_workbook;

mod judge;

/// Number of bytes that are buffered to detect the encoding: some hundred rows.
const WINDOW: usize = 64 * 1_024;

/// Replacement for bytes that cannot be decoded. Unicode reserves this value as a non-character, so
/// valid text does not contain it.
pub(crate) const DAMAGED: char = '\u{FFFE}';

#[derive(Debug)]
pub(crate) struct Decoder {
    stage: Stage,
    pending: Vec<u8>,
    /// The byte before `pending`. If it is a letter, the first word of `pending` begins with it.
    before: u8,
    /// Number of line ends before `pending`, for the error message.
    lines: u64,
}

#[derive(derive_more::Debug)]
enum Stage {
    /// The first bytes have not been examined yet.
    Start,
    /// All bytes were ASCII, which is the same in most encodings.
    Ascii,
    Decoding(&'static Encoding, #[debug(skip)] encoding_rs::Decoder),
    Failed(#[debug(skip)] ListError),
}

impl Decoder {
    pub(crate) const fn new() -> Self {
        Self {
            stage: Stage::Start,
            pending: Vec::new(),
            before: b'\n',
            lines: 0,
        }
    }

    /// Decodes `bytes` and appends the text. `last` means that no more bytes follow.
    pub(crate) fn decode(&mut self, bytes: &[u8], last: bool, text: &mut String) {
        if let Stage::Decoding(_, decoder) = &mut self.stage {
            return convert(decoder, bytes, last, text);
        }
        self.pending.extend_from_slice(bytes);
        if matches!(self.stage, Stage::Start) && (last || self.pending.len() >= WINDOW) {
            self.stage = self.judge_start();
        }
        if matches!(self.stage, Stage::Ascii) {
            self.pass_ascii(last, text);
        }
        if let Stage::Decoding(_, decoder) = &mut self.stage {
            convert(decoder, &std::mem::take(&mut self.pending), last, text);
        }
    }

    /// Returns the name of the encoding: UTF-8 if all bytes were ASCII.
    pub(crate) fn encoding(&self) -> &'static str {
        match &self.stage {
            Stage::Decoding(encoding, _) => encoding.name(),
            Stage::Start | Stage::Ascii | Stage::Failed(_) => "UTF-8",
        }
    }

    /// Returns the error that ended the decoding.
    pub(crate) const fn error(&self) -> Option<&ListError> {
        match &self.stage {
            Stage::Failed(error) => Some(error),
            Stage::Start | Stage::Ascii | Stage::Decoding(..) => None,
        }
    }

    fn judge_start(&mut self) -> Stage {
        if is_workbook(&self.pending) {
            return Stage::Failed(ListError::Workbook);
        }
        if let Some(reason) = judge::other_file(&self.pending) {
            return Stage::Failed(problem::not_a_list(reason).into());
        }
        if let Some((encoding, mark)) = Encoding::for_bom(&self.pending) {
            self.pending.drain(..mark);
            return decoding(encoding);
        }
        match judge::nul_bytes(&self.pending[..self.pending.len().min(WINDOW)]) {
            judge::NulBytes::Filling => Stage::Ascii,
            judge::NulBytes::Utf16(encoding) => decoding(encoding),
            judge::NulBytes::Binary => {
                Stage::Failed(problem::not_a_list("it has binary data").into())
            }
        }
    }

    /// Appends ASCII text up to the first letter that depends on the encoding. Chooses the encoding
    /// once enough bytes follow.
    fn pass_ascii(&mut self, last: bool, text: &mut String) {
        let ascii = Encoding::ascii_valid_up_to(&self.pending);
        let passed = String::from_utf8_lossy(&self.pending[..ascii]);
        self.lines += memchr::memchr_iter(b'\n', passed.as_bytes()).count() as u64;
        text.push_str(&passed);
        self.before = passed.bytes().last().unwrap_or(self.before);
        self.pending.drain(..ascii);
        if self.pending.is_empty() || (self.pending.len() < WINDOW && !last) {
            return;
        }
        let is_complete = last && self.pending.len() <= WINDOW;
        let window = &self.pending[..self.pending.len().min(WINDOW)];
        let window = [&[self.before], window].concat();
        self.stage = match judge::encoding(&window, is_complete) {
            Ok(encoding) => decoding(encoding),
            Err(guess) => Stage::Failed(problem::encoding_unclear(self.lines + 1, guess).into()),
        };
    }
}

fn decoding(encoding: &'static Encoding) -> Stage {
    Stage::Decoding(encoding, encoding.new_decoder_without_bom_handling())
}

/// Decodes all of `bytes`. Replaces invalid bytes by [`DAMAGED`].
fn convert(decoder: &mut encoding_rs::Decoder, bytes: &[u8], last: bool, text: &mut String) {
    let mut rest = bytes;
    loop {
        let room = decoder.max_utf8_buffer_length_without_replacement(rest.len());
        text.reserve(room.unwrap_or(rest.len()));
        let (result, read) = decoder.decode_to_string_without_replacement(rest, text, last);
        rest = &rest[read..];
        match result {
            DecoderResult::InputEmpty => return,
            DecoderResult::OutputFull => {}
            DecoderResult::Malformed(..) => text.push(DAMAGED),
        }
    }
}
