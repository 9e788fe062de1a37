//! The one path that sets up a number at its channel, whether the number is new, or has new ids or
//! secrets: subscribe to its callbacks, check it, read its templates, and report what is missing.
//!
//! The number is stored first, so nothing here can fail the request. What the check finds about
//! callbacks and the token [stays as a warning](findings) of the number.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;
use zajil_model::instance::channel_warning::WarningKind;
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;
use zajil_transport::{Check, Secrets};

use crate::callbacks::Callbacks;
use crate::channel_management::{ChannelError, ChannelManagement};
use crate::channel_templates::ChannelTemplates;
use crate::daily_limit::DailyLimits;
use crate::directory::{Directory, NewInstance};
use crate::instance::{ChangedInstance, CreatedInstance, Instances};
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;
use findings::{CheckResult, Findings};
use turns::Turns;

mod findings;
mod moves;
mod shared;
mod turns;

/// How long a request waits for the setup, which then goes on without it.
const PATIENCE: Duration = Duration::from_secs(10);

/// Meta responds within two seconds. Without its response, the change is made all the same.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(3);

/// Minutes before each repeat of a setup that could not subscribe. Together they outlast the hour of
/// Meta's limit for calls. After that, or after a restart, the warning of the number remains.
const REPEAT_MINUTES: [u64; 6] = [1, 2, 5, 10, 20, 40];

#[derive(Clone, Debug)]
pub struct Setups {
    pub(crate) node: Arc<NodeContext>,
    pub(crate) directory: Directory,
    pub(crate) instances: Instances,
    pub(crate) management: ChannelManagement,
    pub(crate) templates: ChannelTemplates,
    pub(crate) callbacks: Callbacks,
    pub(crate) daily_limits: DailyLimits,
    pub(crate) turns: Arc<Turns>,
}

/// A stored change, and what its number still lacks.
#[derive(Debug)]
pub struct SetUp<T> {
    pub stored: T,
    pub warnings: Vec<Problem>,
}

/// The result of one attempt.
struct Report {
    warnings: Vec<Problem>,
    /// Whether the subscription has failed for a reason that passes.
    needs_repeat: bool,
}

impl Setups {
    /// Creates an instance and sets it up, also if the caller stops waiting.
    ///
    /// # Errors
    /// The instance was not created.
    #[boxed]
    pub async fn create(
        &self,
        account: AccountId,
        new: NewInstance,
    ) -> Result<SetUp<CreatedInstance>, Problem> {
        let setups = self.clone();
        let task = self.node.tasks.spawn(async move {
            let stored = setups.instances.create_instance(account, new).await?;
            let warnings = setups.set_up(None, Arc::clone(&stored.instance)).await;
            Ok::<_, Problem>(SetUp { stored, warnings })
        });
        task.await.map_err(|_| EngineError::OutcomeUnknown)?
    }

    /// Changes an instance, and sets it up again if it has new settings or secrets.
    ///
    /// # Errors
    /// The instance no longer exists, or the change is invalid.
    #[boxed]
    pub async fn change(
        &self,
        before: Arc<Instance>,
        change: Box<dyn Fn(&mut Instance) + Send + Sync>,
        secrets: Option<Secrets>,
    ) -> Result<SetUp<ChangedInstance>, Problem> {
        let setups = self.clone();
        let task = self.node.tasks.spawn(async move {
            setups.confirm_id_to_leave(&before, &*change).await;
            let (instances, account, id) = (&setups.instances, before.account, before.id);
            let stored = instances.change_instance_and_secrets(account, id, change, secrets);
            let (stored, mut warnings) = (stored.await?, Vec::new());
            if !stored.instance.connects_like(&before) {
                warnings = setups
                    .set_up(Some(before), Arc::clone(&stored.instance))
                    .await;
            }
            Ok::<_, Problem>(SetUp { stored, warnings })
        });
        task.await.map_err(|_| EngineError::OutcomeUnknown)?
    }

    /// Checks whether an instance can send and receive, and updates its warnings. Changes nothing
    /// at the channel, where somebody may have ended the subscription on purpose.
    ///
    /// # Errors
    /// The channel has no checks, or the secrets of the instance cannot be decrypted.
    #[boxed]
    pub async fn check(&self, instance: &Arc<Instance>) -> Result<Vec<Check>, ChannelError> {
        let mut checks = self.management.check_instance(instance).await?;
        if checks.iter().any(findings::lacks_subscription) {
            let warnings = self.directory.channel_warnings(instance).await;
            let warnings = warnings.map_err(EngineError::from)?;
            findings::explain_subscription(&mut checks, findings::stored_refusal(&warnings));
        }
        self.record(instance, Findings::of(&checks)).await;
        Ok(checks)
    }

    /// Asks the channel whether an instance still has access to its number. Call this before the
    /// instance leaves the number: a confirmed id stays with it for a week, even if somebody else
    /// enters the id by mistake.
    #[boxed]
    pub async fn confirm_number(&self, instance: &Instance) {
        timeout(CONFIRMATION_TIMEOUT, self.callbacks.renew_access(instance))
            .await
            .ok();
    }

    /// Checks each number whose callbacks are refused for its secret, so that it gets a warning.
    pub(crate) fn check_doubted_secrets(&self) {
        let setups = self.clone();
        self.node.duties.spawn(async move {
            loop {
                let (account, id) = setups.callbacks.doubted_secrets.next().await;
                if let Ok(Some(instance)) = setups.directory.instance_of(account, id).await
                    && let Err(error) = setups.check(&instance).await
                {
                    tracing::warn!(instance = %id, %error, "cannot check the secret of a number");
                }
            }
        });
    }

    async fn confirm_id_to_leave(
        &self,
        before: &Instance,
        change: &(dyn Fn(&mut Instance) + Send + Sync),
    ) {
        let (channels, mut after) = (self.directory.channels(), before.clone());
        change(&mut after);
        if channels.number_of(&after) != channels.number_of(before) {
            self.confirm_number(before).await;
        }
    }

    async fn set_up(&self, before: Option<Arc<Instance>>, instance: Arc<Instance>) -> Vec<Problem> {
        if !self.directory.has_callbacks(&instance) {
            return Vec::new();
        }
        let (setups, (respond, response)) = (self.clone(), oneshot::channel());
        let work = Box::pin(async move {
            let is_whole = before.is_some() || setups.take_turn(&instance);
            let report = setups.attempt(before.as_deref(), &instance, is_whole).await;
            // The request may have stopped waiting.
            drop(respond.send(report.warnings));
            if report.needs_repeat {
                setups.repeat(&instance).await;
            }
        });
        let stop = self.node.stop.clone();
        self.node.tasks.spawn(stop.run_until_cancelled_owned(work));
        let warnings = timeout(PATIENCE, response).await.ok().and_then(Result::ok);
        warnings.unwrap_or_else(|| vec![problem::setup_unfinished()])
    }

    /// Only subscribes, unless `is_whole` is set.
    #[boxed]
    async fn attempt(
        &self,
        before: Option<&Instance>,
        instance: &Arc<Instance>,
        is_whole: bool,
    ) -> Report {
        let (mut checks, mut warnings) = (Vec::new(), Vec::new());
        let subscribed = self.management.subscribe(instance).await;
        let mut of_contents = vec![problem::setup_unchecked()];
        if is_whole {
            let check = self.management.check_instance(instance);
            let (checked, read) = join(check, self.read_contents(before, instance)).await;
            (checks, of_contents) = (checked.unwrap_or_default(), read);
        }
        if let Err(error) = &subscribed {
            findings::explain_subscription(&mut checks, findings::refusal(error));
        }
        warnings.extend(
            checks
                .iter()
                .filter(|check| !check.ok)
                .map(findings::warning),
        );
        let mut findings = Findings::of(&checks);
        let route = |instance: &Instance| self.directory.channels().route_of(instance);
        if let Err(error) = &subscribed
            && findings.callbacks == CheckResult::Unknown
            && before.is_none_or(|before| route(before) != route(instance))
        {
            let warning = findings::refusal(error);
            let warning = warning.unwrap_or_else(|| problem::events_not_subscribed(error));
            warnings.push(warning.clone());
            findings.callbacks = CheckResult::Faulty(warning);
        } else if let Err(error) = &subscribed {
            let refusal = findings::refusal(error);
            warnings.extend(refusal.filter(|refusal| !findings::is_quoted(&checks, refusal)));
        }
        // The warning was about the earlier token. The daily check looks at the new one.
        if findings.token == CheckResult::Unknown
            && before.is_some_and(|before| before.secrets != instance.secrets)
        {
            findings.token = CheckResult::Fine;
        }
        self.record(instance, findings).await;
        // Templates then wait from the start, instead of failing until the first callback comes.
        let is_block = |check: &Check| !check.ok && &*check.name == "health";
        if checks.iter().any(is_block) {
            self.instances.review_holds(instance).await;
        }
        warnings.extend(of_contents);
        let needs_repeat = matches!(
            &subscribed,
            Err(ChannelError::Channel(error)) if self.templates.passes(instance, error)
        );
        Report {
            warnings,
            needs_repeat,
        }
    }

    /// Ends when the instance is deleted, or when a later change has its own setup.
    async fn repeat(&self, instance: &Arc<Instance>) {
        for minutes in REPEAT_MINUTES {
            sleep(Duration::from_mins(minutes)).await;
            while !self.take_turn(instance) {
                sleep(turns::PERIOD).await;
            }
            let current = self.directory.instance_of(instance.account, instance.id);
            let Ok(current) = current.await else {
                continue;
            };
            let Some(current) = current.filter(|current| current.connects_like(instance)) else {
                return;
            };
            if !self
                .attempt(Some(&current), &current, true)
                .await
                .needs_repeat
            {
                return;
            }
        }
    }

    fn take_turn(&self, instance: &Instance) -> bool {
        self.turns.take(instance.account, self.node.clock.mono())
    }

    /// A failure is only logged, because the caller has the findings in its response.
    async fn record(&self, instance: &Arc<Instance>, findings: Findings) {
        for (kind, verdict) in [
            (WarningKind::CallbacksMissing, findings.callbacks),
            (WarningKind::TokenEnds, findings.token),
        ] {
            if let Err(error) = Box::pin(self.apply(instance, kind, verdict)).await {
                tracing::warn!(instance = %instance.id, %error, "cannot store the result of a check");
            }
        }
    }
}
