//! Settings from several sources: defaults, file, environment and flags. Later ones override
//! earlier ones. Errors are collected, so that one start reports all of them.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::schema::{self, SETTINGS, Setting};

/// Prefix of environment variables that are settings.
pub const ENV_PREFIX: &str = "ZAJIL__";

/// Suffix of environment variables that name a file with the secret.
const FILE_SUFFIX: &str = "_FILE";

/// Printed instead of a secret.
const MASK: &str = "********";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValueSource {
    Default,
    File(PathBuf),
    Environment(String),
    Flag(&'static str),
    HostName(String),
}

impl fmt::Display for ValueSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Default => f.write_str("default"),
            Self::File(path) => write!(f, "{}", path.display()),
            Self::Environment(name) => write!(f, "environment {name}"),
            Self::Flag(name) => write!(f, "flag {name}"),
            Self::HostName(name) => write!(f, "host name {name}"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    #[error("{key} = {value:?} ({from}): must be {requirement}")]
    Value {
        key: String,
        /// Masked if it is a secret.
        value: String,
        /// Description of the valid values.
        requirement: String,
        from: ValueSource,
    },
    #[error("{key} ({from}): there is no such setting{}", hint(.closest_key))]
    Unknown {
        key: String,
        /// Setting with the most similar name.
        closest_key: Option<&'static str>,
        from: ValueSource,
    },
    #[error("{text} ({from}): must be section.key=value")]
    Pair { text: String, from: ValueSource },
    #[error("{}: {reason}", .path.display())]
    File { path: PathBuf, reason: String },
}

fn hint(closest_key: &Option<&'static str>) -> String {
    closest_key.map_or_default(|key| format!("; did you mean {key}?"))
}

#[derive(Clone, Debug)]
pub struct SettingValue {
    pub text: String,
    pub from: ValueSource,
}

/// Value of every setting, and the errors found so far.
#[derive(Debug)]
pub struct Layers {
    values: BTreeMap<&'static str, SettingValue>,
    errors: Vec<ConfigError>,
}

impl Layers {
    pub fn defaults() -> Self {
        let default_value = |it: &Setting| SettingValue {
            text: it.default.to_owned(),
            from: ValueSource::Default,
        };
        let values = SETTINGS
            .iter()
            .map(|it| (it.key, default_value(it)))
            .collect();
        Self {
            values,
            errors: Vec::new(),
        }
    }

    /// Sets a value. Records an error if it is invalid.
    pub fn set(&mut self, key: &str, text: String, from: ValueSource) {
        let Some(setting) = schema::find(key) else {
            let closest_key = schema::closest_key(key);
            return self.errors.push(ConfigError::Unknown {
                key: key.to_owned(),
                closest_key,
                from,
            });
        };
        let is_none = text.is_empty() && setting.default.is_empty();
        if is_none || setting.kind.admits(&text) {
            self.values.insert(setting.key, SettingValue { text, from });
        } else {
            self.invalid(setting, &text, setting.kind.requirement(), from);
        }
    }

    /// Sets a value that is written as `section.key=value`.
    pub fn set_pair(&mut self, text: &str, from: ValueSource) {
        match text.split_once('=') {
            Some((key, value)) => self.set(key.trim(), value.trim().to_owned(), from),
            None => self.errors.push(ConfigError::Pair {
                text: text.to_owned(),
                from,
            }),
        }
    }

    /// Applies a TOML file.
    pub fn file(&mut self, path: &Path) {
        match std::fs::read_to_string(path) {
            Err(error) => self.unreadable(path, format!("cannot be read: {error}")),
            Ok(text) => match text.parse::<toml::Table>() {
                Err(error) => self.unreadable(path, error.to_string().trim_end().to_owned()),
                Ok(table) => self.table("", table, &ValueSource::File(path.to_owned())),
            },
        }
    }

    fn table(&mut self, prefix: &str, table: toml::Table, from: &ValueSource) {
        for (name, value) in table {
            let key = format!("{prefix}{name}");
            match value {
                toml::Value::Table(inner) => self.table(&format!("{key}."), inner, from),
                toml::Value::String(text) => self.set(&key, text, from.clone()),
                other => self.set(&key, other.to_string(), from.clone()),
            }
        }
    }

    /// Applies environment variables named `ZAJIL__SECTION__KEY`. For a secret,
    /// `ZAJIL__SECTION__KEY_FILE` can name a file that contains it. Other variables are ignored.
    pub fn environment(&mut self, variables: impl IntoIterator<Item = (String, String)>) {
        for (name, value) in variables {
            let Some(rest) = name.strip_prefix(ENV_PREFIX) else {
                continue;
            };
            let secret_key = rest
                .strip_suffix(FILE_SUFFIX)
                .map(key_of)
                .filter(|key| is_secret(key));
            let from = ValueSource::Environment(name.clone());
            match secret_key {
                None => self.set(&key_of(rest), value, from),
                Some(key) => match std::fs::read_to_string(&value) {
                    Ok(text) => self.set(&key, text.trim().to_owned(), from),
                    Err(error) => self.unreadable(value.as_ref(), error.to_string()),
                },
            }
        }
    }

    /// Records an error for a value that is valid alone, but conflicts with other settings.
    pub fn reject(&mut self, key: &'static str, requirement: String) {
        let setting = schema::find(key).expect("the key is in the schema");
        let SettingValue { text, from } = self.values[key].clone();
        self.invalid(setting, &text, requirement, from);
    }

    fn invalid(&mut self, setting: &Setting, text: &str, requirement: String, from: ValueSource) {
        self.errors.push(ConfigError::Value {
            key: setting.key.to_owned(),
            value: masked(setting, text),
            requirement,
            from,
        });
    }

    fn unreadable(&mut self, path: &Path, reason: String) {
        let path = path.to_owned();
        self.errors.push(ConfigError::File { path, reason });
    }

    /// Returns the value of a setting, which must be in the schema.
    pub fn text(&self, key: &'static str) -> &str {
        &self.values[key].text
    }

    /// Returns the value of a setting, or `None` if it is empty.
    pub fn optional(&self, key: &'static str) -> Option<String> {
        Some(self.text(key).to_owned()).filter(|text| !text.is_empty())
    }

    pub fn errors(&self) -> &[ConfigError] {
        &self.errors
    }

    /// Formats all settings with their sources as TOML that can be read again. Masks secrets.
    pub fn to_toml(&self) -> String {
        let mut text = String::new();
        let mut section = "";
        for setting in SETTINGS {
            let (head, name) = setting.key.split_once('.').expect("keys have a section");
            if head != section {
                let gap = if section.is_empty() { "" } else { "\n" };
                text.push_str(&format!("{gap}[{head}]\n"));
                section = head;
            }
            let current = &self.values[setting.key];
            let value = toml::Value::String(masked(setting, &current.text));
            let line = format!("{name} = {value}");
            text.push_str(&format!("{line:<40} # {}\n", current.from));
        }
        text
    }

    /// Returns the value and the source of each setting. Masks secrets.
    pub fn to_json(&self) -> Value {
        let member = |setting: &Setting| {
            let current = &self.values[setting.key];
            let value = masked(setting, &current.text);
            let source = current.from.to_string();
            let description = json!({ "value": value, "source": source });
            (setting.key.to_owned(), description)
        };
        Value::Object(SETTINGS.iter().map(member).collect())
    }
}

fn key_of(variable: &str) -> String {
    variable.to_ascii_lowercase().replace("__", ".")
}

fn is_secret(key: &str) -> bool {
    schema::find(key).is_some_and(|setting| setting.secret)
}

fn masked(setting: &Setting, text: &str) -> String {
    if setting.secret && !text.is_empty() {
        MASK.to_owned()
    } else {
        text.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn layers_of(toml: &str) -> Layers {
        let mut layers = Layers::defaults();
        layers.table(
            "",
            toml.parse().unwrap(),
            &ValueSource::File("zajil.toml".into()),
        );
        layers
    }

    #[test]
    fn each_layer_overrides_the_one_below() {
        let mut layers = layers_of("[log]\nlevel = \"debug\"\nformat = \"json\"");
        layers.environment([("ZAJIL__LOG__LEVEL".to_owned(), "warn".to_owned())]);
        layers.set(
            "node.data_dir",
            "elsewhere".to_owned(),
            ValueSource::Flag("--data-dir"),
        );

        assert_eq!(layers.text("log.level"), "warn");
        assert_eq!(layers.text("log.format"), "json");
        assert_eq!(layers.text("node.data_dir"), "elsewhere");
        assert_eq!(layers.text("api.listen"), "127.0.0.1:8080");
        assert_eq!(layers.errors(), []);
    }

    #[test]
    fn errors_name_the_source_and_the_valid_values() {
        let mut layers = layers_of("[storage]\nretention = \"7d\"\nretenton = \"90d\"");
        layers.environment([("ZAJIL__LOG__FORMAT".to_owned(), "xml".to_owned())]);
        layers.set(
            "node.drain_timeout",
            "soon".to_owned(),
            ValueSource::Flag("--set"),
        );

        let messages: Vec<String> = layers.errors().iter().map(ToString::to_string).collect();

        assert_eq!(
            messages,
            [
                "storage.retention = \"7d\" (zajil.toml): must be a duration from \"45d\" to \
                 \"3650d\" (units ms, s, m, h, d)",
                "storage.retenton (zajil.toml): there is no such setting; did you mean \
                 storage.retention?",
                "log.format = \"xml\" (environment ZAJIL__LOG__FORMAT): must be one of auto, \
                 text, json",
                "node.drain_timeout = \"soon\" (flag --set): must be a duration from \"0ms\" to \
                 \"10m\" (units ms, s, m, h, d)",
            ]
        );
    }

    #[test]
    fn shown_settings_mask_secrets_and_can_be_read_again() {
        let mut layers = layers_of("[operations]\ntoken = \"hush\"\n[log]\nlevel = \"debug\"");
        layers.environment([("HOME".to_owned(), "/home/zajil".to_owned())]);

        let shown = layers.to_toml();

        assert!(!shown.contains("hush"), "{shown}");
        assert!(shown.contains("# zajil.toml"), "{shown}");
        assert_eq!(layers_of(&shown).text("log.level"), "debug");
        assert_eq!(layers_of(&shown).errors(), []);
    }

    #[test]
    fn secret_can_come_from_a_file() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("token");
        std::fs::write(&file, "hush\n").unwrap();
        let mut layers = Layers::defaults();

        let name = "ZAJIL__OPERATIONS__TOKEN_FILE".to_owned();
        layers.environment([(name, file.display().to_string())]);

        assert_eq!(layers.text("operations.token"), "hush");
        assert_eq!(layers.errors(), []);
    }
}
