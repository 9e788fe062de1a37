//! Finds the templates of a page of messages, with one read for each instance and name.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use zajil_actors::engine::MessageRecord;
use zajil_contract::overview::FilledTemplate;
use zajil_model::message::Payload;

use crate::error::Answer;
use crate::messages::payload::payload_json;
use crate::state::ApiState;

pub(super) async fn of(api: &ApiState, messages: &[MessageRecord]) -> Answer<Vec<FilledTemplate>> {
    let directory = api.directory();
    let (mut known, mut filled) = (BTreeMap::new(), Vec::new());
    for record in messages {
        let (instance, payload) = (record.chunk.instance, &record.message().payload);
        let Payload::Template(sent) = payload else {
            continue;
        };
        let languages = match known.entry((instance, sent.name.clone())) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let read = directory.channel_templates(instance, Some(&sent.name));
                entry.insert(read.await?)
            }
        };
        let template = languages.iter().find(|it| it.language == sent.language);
        filled.push(FilledTemplate {
            message_id: record.id().get(),
            payload: payload_json(payload),
            components: template.map(|template| template.components()),
        });
    }
    Ok(filled)
}
