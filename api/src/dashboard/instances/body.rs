//! Request bodies that create and change instances. Their channel defines which settings and
//! secrets they can have.

use std::sync::Arc;

use utoipa::ToSchema;
use zajil_actors::channel::Channels;
use zajil_actors::directory::{self, check_instance_name};
use zajil_model::instance::{self, Instance, TransportKind};
use zajil_model::pace::PaceSpec;
use zajil_transport::{Field, Secrets, TransportFactory};

use crate::config::LeftOutChannel;
use crate::integration::instances::TransportSettings;
use crate::integration::instances::pacing::Pacing;
use crate::json::JsonValue;
use crate::validate::typed::request_body;
use crate::validate::unread::Unread;
use crate::validate::values::Text;
use crate::validate::{ValidationReport, field};

const MAX_NAME: usize = 100;

const SETTINGS: &str = "transport_settings";
const SECRETS: &str = "secrets";
const PACING: &str = "pacing.";

request_body! {
    /// An instance to create.
    #[derive(ToSchema)]
    #[schema(example = json!({ "instance_name": "sales" }))]
    pub(crate) struct NewInstance<'a> {
        /// Name of the instance. Unique in the account, with at least one character that is not a
        /// digit.
        #[schema(value_type = String)]
        instance_name: Text<1, MAX_NAME>,
        /// Channel of the instance: `simulator` (default), `cloud` or `web`.
        #[schema(example = "simulator")]
        transport: Option<String>,
        /// Settings of the channel.
        #[schema(value_type = Option<TransportSettings>)]
        transport_settings: Unread<'a>,
        /// Tokens and passwords of the channel, by name. They are encrypted and never returned.
        #[schema(value_type = Option<BTreeMap<String, String>>)]
        secrets: Unread<'a>,
        /// How fast the instance may send.
        pacing: Option<Pacing>,
        /// Whether messages are accepted while the instance is logged out or banned.
        queue_while_disconnected: Option<bool>,
    }
}

request_body! {
    /// Fields of an instance to change.
    #[derive(ToSchema)]
    #[schema(example = json!({ "queue_while_disconnected": true }))]
    pub(crate) struct InstanceChange<'a> {
        /// Secrets to replace. The others remain.
        #[schema(value_type = Option<BTreeMap<String, String>>)]
        secrets: Unread<'a>,
        /// Name of the instance.
        #[schema(value_type = Option<String>)]
        instance_name: Option<Text<1, MAX_NAME>>,
        /// Settings of the channel.
        #[schema(value_type = Option<TransportSettings>)]
        transport_settings: Unread<'a>,
        /// How fast the instance may send.
        pacing: Option<Pacing>,
        /// Whether messages are accepted while the instance is logged out or banned.
        queue_while_disconnected: Option<bool>,
    }
}

/// The checked fields of an [`InstanceChange`], without its secrets.
pub(super) struct InstancePatch {
    name: Option<String>,
    settings: Option<instance::TransportSettings>,
    pace: Option<PaceSpec>,
    queue: Option<bool>,
}

impl NewInstance<'_> {
    /// Reports invalid fields. Returns `None` without a valid name or channel.
    pub(super) fn check(
        self,
        channels: &Channels,
        left_out: &[LeftOutChannel],
        report: &mut ValidationReport,
    ) -> Option<directory::NewInstance> {
        let Some(factory) = find_channel(self.transport.as_deref(), channels, left_out, report)
        else {
            // What the other fields may contain depends on the channel.
            report.keep_errors_of(&["instance_name", "transport"]);
            return None;
        };
        let factory = &**factory;
        let settings = read_settings(self.transport_settings, factory, report).unwrap_or_default();
        let secrets = read_secrets(self.secrets, factory, report).unwrap_or_default();
        check_with_channel(factory, &settings, &secrets, report);
        let base = factory.default_pace();
        let pace = self.pacing.map(|it| it.applied_to(&base, PACING, report));
        if report.has("instance_name") {
            return None;
        }
        refuse_unknown_secrets(factory, report);
        report.add_directory_errors(check_instance_name(&self.instance_name.0).err());
        Some(directory::NewInstance {
            name: self.instance_name.0,
            transport: factory.kind(),
            settings,
            secrets,
            pace: pace.unwrap_or(base),
            queue_while_disconnected: self.queue_while_disconnected.unwrap_or_default(),
        })
    }
}

impl InstanceChange<'_> {
    /// Reports invalid fields. Returns the change, and the secrets to replace.
    pub(super) fn check(
        self,
        instance: &Instance,
        current_secrets: Secrets,
        factory: &dyn TransportFactory,
        report: &mut ValidationReport,
    ) -> (InstancePatch, Option<Secrets>) {
        let secrets = read_secrets(self.secrets, factory, report);
        let patch = InstancePatch {
            name: self.instance_name.map(|name| name.0),
            settings: read_settings(self.transport_settings, factory, report),
            pace: self
                .pacing
                .map(|it| it.applied_to(&instance.pace, PACING, report)),
            queue: self.queue_while_disconnected,
        };
        if patch.settings.is_some() || secrets.is_some() {
            let settings = patch.settings.as_ref().unwrap_or(&instance.settings);
            let all = current_secrets.replaced_by(secrets.clone().unwrap_or_default());
            check_with_channel(factory, settings, &all, report);
            let is_device = |settings| factory.capabilities(settings).is_device;
            if is_device(settings) != is_device(&instance.settings) {
                report.add_error(
                    SETTINGS,
                    "must not add or remove pairing: create another instance.",
                );
            }
        }
        refuse_unknown_secrets(factory, report);
        let name = patch.name.as_deref().filter(|name| *name != instance.name);
        report.add_directory_errors(name.and_then(|name| check_instance_name(name).err()));
        (patch, secrets)
    }
}

impl InstancePatch {
    pub(super) fn apply(&self, instance: &mut Instance) {
        if let Some(name) = &self.name {
            instance.name.clone_from(name);
        }
        if let Some(settings) = &self.settings {
            instance.settings.clone_from(settings);
        }
        if let Some(pace) = &self.pace {
            instance.pace.clone_from(pace);
        }
        if let Some(queue) = self.queue {
            instance.queue_while_disconnected = queue;
        }
    }
}

/// Reports an error if this node has no such channel.
fn find_channel<'c>(
    named: Option<&str>,
    channels: &'c Channels,
    left_out: &[LeftOutChannel],
    report: &mut ValidationReport,
) -> Option<&'c Arc<dyn TransportFactory>> {
    let kind = named.map_or(Ok(TransportKind::SIMULATOR), str::parse);
    let factory = kind.ok().and_then(|kind| channels.get(kind));
    if let Some(channel) = left_out
        .iter()
        .find(|channel| named == Some(channel.kind.label()))
    {
        report.add_error(
            "transport",
            format!("is not available: {}.", channel.advice),
        );
    } else if factory.is_none() {
        let names: Vec<String> = channels.kinds().iter().map(ToString::to_string).collect();
        report.add_error(
            "transport",
            format!("must be one of: {}.", names.join(", ")),
        );
    }
    factory
}

fn read_settings(
    object: Unread<'_>,
    factory: &dyn TransportFactory,
    report: &mut ValidationReport,
) -> Option<instance::TransportSettings> {
    let fields = factory.fields().iter().filter(|field| !field.secret);
    read_fields(
        object,
        SETTINGS,
        fields,
        instance::TransportSettings::set,
        report,
    )
}

fn read_secrets(
    object: Unread<'_>,
    factory: &dyn TransportFactory,
    report: &mut ValidationReport,
) -> Option<Secrets> {
    let fields = factory.fields().iter().filter(|field| field.secret);
    read_fields(object, SECRETS, fields, Secrets::set, report)
}

/// Reads an object whose fields are defined by a channel. `set` adds a field to the result.
fn read_fields<'f, T: Default>(
    object: Unread<'_>,
    name: &str,
    fields: impl Iterator<Item = &'f Field>,
    set: impl Fn(&mut T, &str, String),
    report: &mut ValidationReport,
) -> Option<T> {
    object.object(name, report, |form| {
        let mut read = T::default();
        for channel_field in fields {
            let text = |value| {
                let text = match value {
                    JsonValue::Whole(_) | JsonValue::Bool(_) => {
                        JsonValue::Text(field::scalar(value)?.into())
                    }
                    other => other,
                };
                field::text(1, channel_field.max_length)(text)
            };
            if let Some(value) = form.optional(channel_field.name, text) {
                set(&mut read, channel_field.name, value);
            }
        }
        read
    })
}

/// Refuses secrets that the channel does not have. If they were ignored, a misspelt name would
/// leave the old secret in use.
fn refuse_unknown_secrets(factory: &dyn TransportFactory, report: &mut ValidationReport) {
    let secrets = factory.fields().iter().filter(|field| field.secret);
    let mut names: Vec<&str> = secrets.map(|field| field.name).collect();
    if names.is_empty() {
        names.push("none");
    }
    let error = format!(
        "is not a secret of the channel {}. It has: {}.",
        factory.kind(),
        names.join(", ")
    );
    for path in report.take_ignored() {
        if path.starts_with("secrets.") {
            report.add_error(path, error.clone());
        } else {
            report.add_ignored(path);
        }
    }
}

fn check_with_channel(
    factory: &dyn TransportFactory,
    settings: &instance::TransportSettings,
    secrets: &Secrets,
    report: &mut ValidationReport,
) {
    for error in factory.check(settings, secrets) {
        let is_secret = |field: &Field| field.name == error.field && field.secret;
        let parent = if factory.fields().iter().any(is_secret) {
            SECRETS
        } else {
            SETTINGS
        };
        report.add_error(format_args!("{parent}.{}", error.field), error.message);
    }
}
