//! Selects lines of the audit log.

use zajil_model::time::Timestamp;

use super::AuditLine;
use super::unconfirmed::SUFFIX;

/// All given fields must match.
#[derive(Clone, Debug, Default)]
pub struct AuditFilter {
    /// A whole action, or its part before the dot. Both also select unconfirmed lines.
    pub action: Option<String>,
    /// An actor, or their name.
    pub actor: Option<String>,
    pub subject: Option<String>,
    pub from: Option<Timestamp>,
    /// Exclusive.
    pub to: Option<Timestamp>,
}

impl AuditFilter {
    /// Ignores the times, which select the lines that are read.
    pub(super) fn matches(&self, line: &AuditLine) -> bool {
        let is = |wanted: &Option<String>, value: &str, other: Option<&str>| {
            wanted.as_ref().is_none_or(|wanted| {
                other
                    .into_iter()
                    .chain([value])
                    .any(|value| wanted.eq_ignore_ascii_case(value))
            })
        };
        let action = line.action.trim_end_matches(SUFFIX);
        (is(&self.action, action, action.split('.').next()) || is(&self.action, &line.action, None))
            && is(&self.actor, &line.actor, line.actor_name.as_deref())
            && is(&self.subject, &line.subject, None)
    }
}
