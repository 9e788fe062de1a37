//! Tests of typed requests to stop, with model-labelled replies in twelve languages.

use zajil_model::inbound::InboundMessage;
use zajil_model::opt_out::StopWords;
use zajil_model::suppression::Wish;

/// Returns the label, the meaning and the text of each reply.
fn read(file: &str) -> impl Iterator<Item = (&str, Option<Wish>, &str)> {
    let mut words = StopWords::default();
    words.finds_possible = true;
    file.lines().skip(1).map(move |line| {
        let cells = Vec::from_iter(line.split('\t'));
        let message = InboundMessage {
            text: Some(cells[2].into()),
            ..InboundMessage::default()
        };
        (cells[1], words.read_message(&message), cells[2])
    })
}

#[test]
fn examples_for_the_rules_are_read_as_labelled() {
    let wrong = read(include_str!("replies/development.tsv")).filter(|reply| {
        !matches!(
            reply,
            ("stop", Some(Wish::Stop(_)), _)
                | ("stop" | "unsure", Some(Wish::PossibleStop(_)), _)
                | ("ordinary", None, _)
        )
    });
    assert_eq!(Vec::from_iter(wrong), []);
}
