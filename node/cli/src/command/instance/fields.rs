//! Checks the names of options and secrets before an instance is created. The node ignores unknown
//! options, so it would create an instance without the misspelt one.

use std::collections::BTreeMap;

use anyhow::Result;
use zajil_contract::instances::InstanceDetail;
use zajil_model::instance::TransportKind;
use zajil_transport::Field;

use crate::exit::UsageError;

const CHANNELS: &[(TransportKind, &[Field])] = &[
    (TransportKind::SIMULATOR, zajil_simulator::FIELDS),
    (zajil_cloud::KIND, zajil_cloud::FIELDS),
    #[cfg(feature = "web")]
    (zajil_web::KIND, zajil_web::FIELDS),
];

/// Checks the names of secrets, or those of options.
///
/// # Errors
/// The channel has no such secret or option.
pub(super) fn check<'n>(
    transport: &str,
    is_secret: bool,
    names: impl IntoIterator<Item = &'n String>,
) -> Result<()> {
    let channel = CHANNELS.iter().find(|(kind, _)| kind.label() == transport);
    let Some((_, fields)) = channel else {
        // Leave this check to the node, which may be newer and support the channel.
        return Ok(());
    };
    let word = if is_secret { "secret" } else { "option" };
    for name in names {
        if has(fields, is_secret, name) {
            continue;
        }
        let mut others = CHANNELS.iter();
        if let Some((other, _)) = others.find(|(_, fields)| has(fields, is_secret, name)) {
            let error =
                format!("the channel {transport} has no {word} {name}: add --transport {other}");
            return Err(UsageError(error).into());
        }
        let fields = fields.iter().filter(|field| field.secret == is_secret);
        let mut available: Vec<&str> = fields.map(|field| field.name).collect();
        if available.is_empty() {
            available.push("none");
        }
        let available = available.join(", ");
        let error = format!("the channel {transport} has no {word} {name}. It has: {available}");
        return Err(UsageError(error).into());
    }
    Ok(())
}

/// Returns the settings of an instance, with some of them replaced.
pub(super) fn changed(
    instance: InstanceDetail,
    options: Vec<(String, String)>,
) -> Result<BTreeMap<String, Option<String>>> {
    let names = options.iter().map(|(name, _)| name);
    check(&instance.transport, false, names)?;
    let mut settings = instance.transport_settings;
    for (name, value) in options {
        settings.insert(name, Some(value).filter(|value| !value.is_empty()));
    }
    Ok(settings)
}

fn has(fields: &[Field], is_secret: bool, name: &str) -> bool {
    let mut fields = fields.iter();
    fields.any(|field| field.secret == is_secret && field.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn option_of_another_channel_names_that_channel() {
        let option = "phone_number_id".to_owned();

        let refused = check("simulator", false, [&option]).unwrap_err();

        assert_eq!(
            refused.to_string(),
            "the channel simulator has no option phone_number_id: add --transport cloud"
        );
        assert!(check("cloud", false, [&option]).is_ok());
    }

    #[test]
    fn unknown_secret_lists_the_known_ones() {
        let refused = check("cloud", true, [&"token".to_owned()]).unwrap_err();

        assert!(refused.to_string().contains("access_token"), "{refused}");
    }
}
