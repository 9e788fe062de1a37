//! Tests of STOPs to a deleted number, and to a number that several accounts have connected.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{advance, sleep};
use zajil_actors::callbacks::AppKey;
use zajil_actors::opt_outs::OptOutList;
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_api::ApiConfig;
use zajil_model::channel_templates::ChannelTemplate;
use zajil_model::id::AccountId;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::Purpose;
use zajil_model::problem::{self, Problem, code};
use zajil_model::replies::inbound::InboundMessage;
use zajil_model::time::Timestamp;
use zajil_simulator::SimulatorFactory;
use zajil_storage::{Store as _, Table};
use zajil_tasks::boxed;
use zajil_transport::{
    Callback, CallbackRoute, Capabilities, ChangeSubject, Check, EventSink, Field, Management,
    ManagementError, MediaBytes, Notice, OpenError, Secrets, Transport, TransportEvent,
    TransportFactory, TransportSpec, Verifier,
};

use super::{SARA, changes};
use crate::access::users::PASSWORD;
use crate::support::{OPERATOR, TestResponse, TestServer};

const DAY: Duration = Duration::from_secs(86_400);

/// The present secret of the app.
const GENUINE: &str = "genuine";

/// A token is the list of numbers that it may read, and may have one of these words, too.
const NEEDS_PROOF: &str = "proof";
const UNANSWERED: &str = "unanswered";

/// A channel with one app. The signature of a post is its secret.
#[derive(Debug)]
struct Meta(SimulatorFactory);

#[derive(Debug)]
struct Secret(String);

impl Verifier for Secret {
    fn is_signed(&self, signature: &str, _: &[u8]) -> bool {
        self.0 == signature
    }
}

const fn field(name: &'static str, secret: bool) -> Field {
    Field {
        name,
        secret,
        required: false,
        max_length: 100,
        about: "",
    }
}

const FIELDS: [Field; 3] = [
    field("number", false),
    field("token", true),
    field("secret", true),
];

#[boxed]
impl TransportFactory for Meta {
    fn kind(&self) -> TransportKind {
        self.0.kind()
    }

    fn capabilities(&self, settings: &TransportSettings) -> Capabilities {
        self.0.capabilities(settings)
    }

    fn fields(&self) -> &'static [Field] {
        &FIELDS
    }

    fn number(&self, settings: &TransportSettings) -> Option<Box<str>> {
        settings.get("number").map(Into::into)
    }

    fn callback_route(&self, settings: &TransportSettings) -> Option<CallbackRoute> {
        Some(CallbackRoute {
            app: "app".into(),
            account: "700".into(),
            number: self.number(settings)?,
        })
    }

    fn callback(&self) -> Option<&dyn Callback> {
        Some(self)
    }

    fn management(&self) -> Option<&dyn Management> {
        Some(self)
    }

    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        self.0.open(spec, events).await
    }
}

impl Callback for Meta {
    fn answer_challenge(&self, _: &[(String, String)], _: &Secrets) -> Option<String> {
        None
    }

    fn signing_secret<'s>(&self, secrets: &'s Secrets) -> Option<&'s str> {
        secrets.get("secret")
    }

    fn signature_header(&self) -> &'static str {
        "signature"
    }

    fn verifier(&self, secrets: &Secrets) -> Option<Box<dyn Verifier>> {
        Some(Box::new(Secret(secrets.get("secret")?.to_owned())))
    }

    fn on_events(&self, _: AccountId, _: &TransportSettings, _: &[TransportEvent]) {}

    fn read(&self, body: &[u8]) -> Result<Vec<Notice>, String> {
        let messages: Vec<(Box<str>, _)> = serde_json::from_slice(body).unwrap();
        let notice = |(number, message)| Notice {
            account: "700".into(),
            number: Some(number),
            events: vec![TransportEvent::Inbound(message)],
            stated_at: None,
        };
        Ok(messages.into_iter().map(notice).collect())
    }
}

type Answer<T> = Result<T, ManagementError>;

fn refuse_unless(is_allowed: bool) -> Answer<()> {
    let message = "No".to_owned();
    is_allowed.ok_or(ManagementError::Refused { code: 190, message })
}

#[boxed]
impl Management for Meta {
    async fn diagnose(
        &self,
        _: &TransportSettings,
        _: &Secrets,
        _: Option<Timestamp>,
    ) -> Vec<Check> {
        Vec::new()
    }

    async fn confirm_access(
        &self,
        settings: &TransportSettings,
        secrets: &Secrets,
        _: ChangeSubject,
    ) -> Answer<()> {
        let token = secrets.get("token").unwrap_or_default();
        if token.contains(UNANSWERED) {
            return Err(ManagementError::Unreachable("timeout".to_owned()));
        }
        if token.contains(NEEDS_PROOF) {
            self.confirm_secret("app", secrets).await?;
        }
        refuse_unless(settings.get("number").is_some_and(|id| token.contains(id)))
    }

    async fn confirm_secret(&self, _: &str, secrets: &Secrets) -> Answer<()> {
        refuse_unless(secrets.get("secret") == Some(GENUINE))
    }

    async fn register(&self, _: &TransportSettings, _: &Secrets, _: &str) -> Result<(), Problem> {
        Ok(())
    }

    async fn subscribe(&self, _: &TransportSettings, _: &Secrets) -> Answer<()> {
        Ok(())
    }

    async fn mark_read(&self, _: &TransportSettings, _: &Secrets, _: &str, _: bool) -> Answer<()> {
        Ok(())
    }

    async fn templates(
        &self,
        _: &TransportSettings,
        _: &Secrets,
        _: Option<&str>,
    ) -> Answer<Vec<ChannelTemplate>> {
        Ok(Vec::new())
    }

    async fn download_media(
        &self,
        _: &TransportSettings,
        _: &Secrets,
        _: &str,
    ) -> Answer<MediaBytes> {
        Err(ManagementError::Unreachable("no files".to_owned()))
    }
}

/// A server with a second account, which is called `agency`.
struct Site {
    server: TestServer,
    own: AccountId,
    other: AccountId,
}

fn new_number(number: &str, token: &str, secret: Option<&str>) -> Value {
    let mut new = json!({
        "instance_name": format!("n{number}"), "transport_settings": { "number": number },
        "secrets": { "token": token },
    });
    if let Some(secret) = secret {
        new["secrets"]["secret"] = json!(secret);
    }
    new
}

impl Site {
    async fn new() -> Self {
        let (config, alone) = (ApiConfig::default(), ClusterAccess::alone());
        let server = TestServer::start(config, alone, |simulator| Arc::new(Meta(simulator))).await;
        let other = server.engine.directory().create_account("agency").await;
        let (own, other) = (server.account, other.unwrap().id);
        Self { server, own, other }
    }

    /// The first account has the number 1, with access and the genuine secret.
    async fn with_number() -> Self {
        let site = Self::new().await;
        site.connect(site.own, "1", "1", GENUINE).await;
        site
    }

    /// Calls as the operator, and waits until the cached routes are too old.
    async fn manage(&self, account: AccountId, route: &str, body: Value) -> TestResponse {
        let response = self.server.call_in(OPERATOR, account, route, body).await;
        assert!(response.status.is_success(), "{}", response.text);
        sleep(Duration::from_secs(6)).await;
        response
    }

    async fn connect(
        &self,
        account: AccountId,
        number: &str,
        token: &str,
        secret: &str,
    ) -> TestResponse {
        let new = new_number(number, token, Some(secret));
        self.manage(account, "POST /instances", new).await
    }

    async fn delete(&self, account: AccountId) {
        self.manage(account, "DELETE /instances/n1", Value::Null)
            .await;
    }

    /// Returns a post in which Sara writes a text to each of some numbers.
    fn post_of(&self, texts: &[(&str, &str)]) -> Vec<u8> {
        let (at, phone) = (
            self.server.engine.clock().now(),
            SARA.parse::<u64>().unwrap(),
        );
        let messages = texts.iter().map(|(number, text)| {
            json!([number, {
                "channel_id": format!("{number} {}", at.as_micros()), "at": at,
                "sender": { "phone": phone }, "kind": "text", "text": text,
            }])
        });
        serde_json::to_vec(&Vec::from_iter(messages)).unwrap()
    }

    async fn post(&self, secret: &str, body: Vec<u8>) -> Result<(), Problem> {
        let (kind, id) = (TransportKind::SIMULATOR, "app".into());
        let callbacks = self.server.engine.callbacks();
        let result = callbacks
            .process(AppKey { kind, id }, (secret.to_owned(), body))
            .await;
        // By then, a node has stored the opt-outs of a post that it has refused.
        sleep(Duration::from_secs(2)).await;
        result
    }

    async fn write(&self, secret: &str, text: &str) -> Result<(), Problem> {
        self.post(secret, self.post_of(&[("1", text)])).await
    }

    /// Whether Sara has opted out in each account, both in memory and for a node that starts now.
    async fn stopped(&self) -> [bool; 2] {
        let (mut stopped, sara) = ([false; 2], SARA.parse().unwrap());
        for (stopped, account) in stopped.iter_mut().zip([self.own, self.other]) {
            let list = OptOutList::new(self.server.store.clone());
            let stored = list.suppressions(account).await.unwrap();
            *stopped = stored.suppresses(&sara, Purpose::Marketing);
            let known = self
                .server
                .engine
                .opt_outs()
                .list()
                .suppressions(account)
                .await;
            assert_eq!(
                known.unwrap().suppresses(&sara, Purpose::Marketing),
                *stopped
            );
        }
        stopped
    }

    async fn replies(&self) -> Value {
        self.server.get("/messages/inbound").await.data()["total"].take()
    }

    /// Returns the number of stored routes, and of the secrets that deleted numbers have.
    async fn kept(&self, account: AccountId) -> [usize; 2] {
        let pages = self
            .server
            .store
            .contents()
            .unwrap()
            .table_rows(Table::WebhookRoutes);
        let routes = pages.map(|page| page.unwrap().len()).sum();
        let numbers = self.server.engine.directory().instances_ever(account).await;
        let secrets = numbers.unwrap().into_iter().map(|number| {
            assert!(number.secrets.is_empty());
            number.former_routes.iter().count()
        });
        [routes, secrets.sum()]
    }
}

#[tokio::test(start_paused = true)]
async fn deleted_number_takes_a_stop_and_nothing_else() {
    let site = Site::with_number().await;
    site.delete(site.own).await;
    advance(7 * DAY - Duration::from_mins(1)).await;
    let stop = site.post_of(&[("1", "STOP")]);

    site.post(GENUINE, stop.clone()).await.unwrap();
    site.post(GENUINE, stop).await.unwrap();
    site.write(GENUINE, "START").await.unwrap();

    assert_eq!(site.stopped().await, [true, false]);
    assert_eq!(changes(&site.server, "opted_out").await.len(), 1);
    assert_eq!(site.replies().await, 0);
}

#[tokio::test(start_paused = true)]
async fn deleted_number_takes_the_stop_words_of_its_account() {
    let site = Site::with_number().await;
    let words = json!({ "stop_words": ["Genug"] });
    site.manage(site.own, "PATCH /account", words).await;
    site.delete(site.own).await;

    site.write(GENUINE, "Genug").await.unwrap();

    assert_eq!(site.stopped().await, [true, false]);
}

#[tokio::test(start_paused = true)]
async fn secret_of_a_deleted_number_goes_after_seven_days() {
    let site = Site::with_number().await;
    site.delete(site.own).await;
    let engine = &site.server.engine;
    let sweep = || engine.run_retention_sweep(engine.clock().now(), 90 * DAY);

    advance(6 * DAY).await;
    sweep().await.unwrap();
    assert_eq!(site.kept(site.own).await, [1, 1]);
    advance(DAY).await;
    assert_eq!(
        site.write(GENUINE, "STOP").await,
        Err(problem::wrong_signature())
    );
    sweep().await.unwrap();

    assert_eq!(site.kept(site.own).await, [0, 0]);
    assert_eq!(site.stopped().await, [false, false]);
}

#[tokio::test(start_paused = true)]
async fn suspended_account_takes_stops_and_deleted_one_keeps_no_secret() {
    let site = Site::new().await;
    site.connect(site.other, "1", "1", GENUINE).await;
    site.connect(site.other, "2", "2", GENUINE).await;
    site.delete(site.other).await;
    let engine = &site.server.engine;
    let suspend = engine
        .directory()
        .change_account(site.other, |account| account.suspended = true);
    suspend.await.unwrap();

    site.write(GENUINE, "STOP").await.unwrap();
    assert_eq!(site.stopped().await, [false, true]);
    engine.account_deletion().delete(site.other).await.unwrap();

    assert_eq!(site.kept(site.other).await, [0, 0]);
}

#[tokio::test(start_paused = true)]
async fn deleted_number_hears_beside_its_heir_and_a_new_secret() {
    for secret in [GENUINE, "outdated"] {
        let site = Site::new().await;
        site.connect(site.own, "1", "1", secret).await;
        site.delete(site.own).await;
        site.connect(site.other, "1", "1", GENUINE).await;

        site.write(GENUINE, "STOP").await.unwrap();

        assert_eq!(site.stopped().await, [true, true], "{secret}");
    }
}

#[tokio::test(start_paused = true)]
async fn number_that_is_connected_again_gets_each_reply_once() {
    let site = Site::with_number().await;
    site.delete(site.own).await;
    site.connect(site.own, "1", "expired", GENUINE).await;

    site.write(GENUINE, "STOP").await.unwrap();

    assert_eq!(changes(&site.server, "opted_out").await.len(), 1);
    assert_eq!(site.replies().await, 1);
}

#[tokio::test(start_paused = true)]
async fn stop_reaches_exactly_the_accounts_with_access() {
    for (token, secret, is_reached) in [
        ("1", Some(GENUINE), true),
        ("1", Some("outdated"), true),
        ("1 proof", Some("outdated"), true),
        ("1", None, true),
        ("2", Some(GENUINE), false),
        ("2", Some("outdated"), false),
    ] {
        for is_deleted in [false, true] {
            let site = Site::with_number().await;
            let new = new_number("1", token, secret);
            site.manage(site.other, "POST /instances", new).await;
            if is_deleted {
                site.delete(site.other).await;
            }

            site.write(GENUINE, "STOP").await.unwrap();

            // Without the right secret, that token has never worked, and a deleted number has none.
            let is_reached = is_reached && !(is_deleted && token.contains(NEEDS_PROOF));
            assert_eq!(
                site.stopped().await,
                [true, is_reached],
                "{token} {secret:?} {is_deleted}"
            );
            assert_eq!(site.replies().await, 1);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn account_that_has_lost_access_hears_nothing() {
    for secret in [GENUINE, "outdated"] {
        for is_deleted in [false, true] {
            let site = Site::with_number().await;
            site.connect(site.other, "1", "1", secret).await;
            let revoked = json!({ "secrets": { "token": "revoked" } });
            site.manage(site.other, "PATCH /instances/n1", revoked)
                .await;
            if is_deleted {
                site.delete(site.other).await;
            }

            site.write(GENUINE, "STOP").await.unwrap();

            assert_eq!(site.stopped().await, [true, false], "{secret} {is_deleted}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn earlier_access_decides_while_no_token_works() {
    let site = Site::with_number().await;
    site.connect(site.other, "1", "2", GENUINE).await;
    site.write(GENUINE, "Hello").await.unwrap();
    let expired = json!({ "secrets": { "token": "expired" } });
    site.manage(site.own, "PATCH /instances/n1", expired).await;

    site.write(GENUINE, "STOP").await.unwrap();

    assert_eq!(site.stopped().await, [true, false]);
}

#[tokio::test(start_paused = true)]
async fn deleted_number_takes_nothing_from_a_present_one() {
    let site = Site::new().await;
    site.connect(site.other, "1", "1", GENUINE).await;
    site.delete(site.other).await;
    site.connect(site.own, "1", "expired", GENUINE).await;

    site.write(GENUINE, "STOP").await.unwrap();

    assert_eq!(site.stopped().await, [true, true]);
    assert_eq!(site.replies().await, 1);
}

#[tokio::test(start_paused = true)]
async fn deleted_number_takes_the_move_of_a_person() {
    let site = Site::with_number().await;
    site.delete(site.own).await;
    let mut post: Value = serde_json::from_slice(&site.post_of(&[("1", "")])).unwrap();
    post[0][1]["kind"] = json!(InboundMessage::NOTICE);
    post[0][1]["moved_to"] = json!({ "phone": 966_501_110_008_u64 });

    site.post(GENUINE, post.to_string().into_bytes())
        .await
        .unwrap();

    let person = site.server.get(&format!("/people/{SARA}")).await.data();
    assert_eq!(person["moved_to"], "+966501110008");
}

#[tokio::test(start_paused = true)]
async fn secret_without_access_takes_nothing_from_an_outdated_account() {
    let site = Site::new().await;
    site.connect(site.own, "1", "1", "outdated").await;
    site.connect(site.other, "1", "2", GENUINE).await;
    let stop = site.post_of(&[("1", "STOP")]);

    let refused = site.post(GENUINE, stop.clone()).await;
    assert_eq!(refused, Err(problem::events_not_stored()));
    assert_eq!(site.stopped().await, [true, false]);

    let secret = json!({ "secrets": { "secret": GENUINE } });
    site.manage(site.own, "PATCH /instances/n1", secret).await;
    site.post(GENUINE, stop).await.unwrap();
    assert_eq!(site.replies().await, 1);
}

#[tokio::test(start_paused = true)]
async fn own_secret_forges_nothing_even_with_access() {
    for (token, is_deleted) in [("1", false), ("2", false), ("1", true)] {
        let site = Site::with_number().await;
        site.connect(site.other, "1", token, "invented").await;
        if is_deleted {
            site.delete(site.own).await;
        }

        site.write("invented", "STOP").await.ok();
        assert!(!site.stopped().await[0], "{token}");
        site.write(GENUINE, "STOP").await.ok();
        site.write("invented", "START").await.ok();
        assert!(site.stopped().await[0], "{token}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_stop_waits_for_the_answer_of_the_channel() {
    let site = Site::with_number().await;
    site.connect(site.other, "1", UNANSWERED, "outdated").await;

    assert_eq!(site.write(GENUINE, "Hello").await, Ok(()));
    let stop = site.post_of(&[("1", "STOP")]);
    let refused = site.post(GENUINE, stop.clone()).await;
    assert_eq!(refused, Err(problem::events_not_stored()));
    assert_eq!(site.stopped().await, [true, false]);

    let answered = json!({ "secrets": { "token": "1" } });
    site.manage(site.other, "PATCH /instances/n1", answered)
        .await;
    site.post(GENUINE, stop).await.unwrap();
    assert_eq!(site.stopped().await, [true, true]);
}

#[tokio::test(start_paused = true)]
async fn losing_an_old_id_drops_no_stop_to_the_new_one() {
    let site = Site::with_number().await;
    let moved = json!({ "transport_settings": { "number": "2" } });
    site.manage(site.own, "PATCH /instances/n1", moved).await;
    site.connect(site.other, "1", "1", GENUINE).await;

    let post = site.post_of(&[("1", "Hello"), ("2", "STOP")]);
    site.post(GENUINE, post).await.unwrap();

    assert_eq!(site.stopped().await, [true, false]);
    assert_eq!(site.replies().await, 1);
}

#[tokio::test(start_paused = true)]
async fn old_id_takes_only_a_stop_beside_its_heir() {
    let site = Site::with_number().await;
    let moved = json!({ "transport_settings": { "number": "2" } });
    site.manage(site.own, "PATCH /instances/n1", moved).await;
    site.connect(site.other, "1", "1", GENUINE).await;

    site.write(GENUINE, "STOP").await.unwrap();

    assert_eq!(site.stopped().await, [true, true]);
    assert_eq!(site.replies().await, 0);
}

#[tokio::test(start_paused = true)]
async fn only_access_reveals_that_a_number_is_shared() {
    for (own, other, is_told) in [("1", "1", true), ("2", "1", false), ("1", "2", false)] {
        let site = Site::new().await;
        let server = &site.server;
        let user = json!({ "email": "admin@x", "password": PASSWORD, "role": "admin" });
        site.manage(site.own, "POST /users", user).await;
        let admin = server.sign_in("admin@x", PASSWORD).await.unwrap();
        site.connect(site.other, "1", other, "outdated").await;

        let new = new_number("1", own, Some(GENUINE));
        let created = server
            .call_in(&admin, site.own, "POST /instances", new)
            .await;
        let checked = server
            .call_in(&admin, site.own, "POST /instances/n1/check", json!({}))
            .await;

        assert_eq!(created.has_cause(code::NUMBER_SHARED), is_told);
        assert_eq!(checked.text.contains(code::NUMBER_SHARED), is_told);
        assert!(!created.text.contains("agency") && !checked.text.contains("agency"));
    }
}

#[tokio::test(start_paused = true)]
async fn operator_learns_the_account_once_the_token_works() {
    let site = Site::new().await;
    site.connect(site.other, "1", "1", GENUINE).await;
    let created = site.connect(site.own, "1", "wrong", GENUINE).await;

    let token = json!({ "secrets": { "token": "1" } });
    let changed = site.manage(site.own, "PATCH /instances/n1", token).await;
    let checked = site
        .manage(site.own, "POST /instances/n1/check", json!({}))
        .await;

    let warning = problem::number_shared_with("agency").to_string();
    assert!(!created.text.contains("agency") && changed.text.contains(&warning));
    let checks = checked.data()["checks"].take();
    let shared = checks.as_array().unwrap().last().unwrap();
    assert_eq!(
        [&shared["name"], &shared["state"]],
        ["other_accounts", "doubtful"]
    );
}
