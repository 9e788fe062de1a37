//! Every route that is not a GET: how the simulation calls it, or why it does not.
//!
//! [`choices`](super::choices) fills in the words that begin with `$`.

#[derive(Debug)]
pub(super) struct Operation {
    pub(super) route: &'static str,
    /// Its share of the random calls. With 0, only the steps of a runbook call it.
    pub(super) weight: u32,
    /// The value in the path of the route.
    pub(super) subject: &'static str,
    pub(super) query: &'static str,
    pub(super) body: &'static str,
    /// Where a client sees the change: a path, and then fields of its response. With `field=value`,
    /// other values do not count.
    pub(super) view: &'static str,
    /// The action that the audit log must have after a change.
    pub(super) audit: &'static str,
}

/// Reasons, each with its routes.
pub(super) const LEFT_OUT: &[(&str, &str)] = &[
    (
        "They store nothing.",
        "preview_draft preview_batch preview_batch_audience preview_batch_retry preview_contact_import preview_suppression_import preview_restore",
    ),
    (
        "They change only the process. The simulation drains the engine itself.",
        "drain set_log_level",
    ),
    (
        "The code of `zajil restore carry-over` calls them in the simulation.",
        "carry_over carry_over_part note_source",
    ),
    (
        "It writes one row, on which no message and no consent depends.",
        "dismiss_reply",
    ),
    (
        "It only adds to the figures of a sent message, and each of its steps can be repeated.",
        "report_conversions",
    ),
    (
        "It needs a doubtful reply, which nobody writes here, and stores like `dismiss_possible_opt_out`.",
        "lift_doubtful_opt_out",
    ),
    (
        "It needs a mark, which no contact has here, and is one change of the writer of contacts.",
        "unmark_person",
    ),
    (
        "It needs a campaign with a template of the channel, and the campaigns here send texts.",
        "accept_batch_template",
    ),
    (
        "They only choose contacts, and then change them like the routes that take their ids.",
        "add_matching_contacts remove_matching_contacts delete_matching_contacts delete_contact_column",
    ),
    (
        "They run the code of `create_account`, `change_account` and `suspend_account`.",
        "create_managed_account update_managed_account suspend_managed_account",
    ),
    (
        "It would end the only account, whose messages the simulation follows.",
        "delete_managed_account",
    ),
    (
        "They need a linked phone.",
        "start_pairing cancel_pairing logout_instance check_numbers send_typing edit_message delete_message",
    ),
    (
        "They act at Meta, and change no message and no consent.",
        "discover_numbers check_instance register_instance record_answers run_probe read_inbound unpause_channel_template",
    ),
    (
        "It ends a wait for callbacks, which the simulated channel does not need.",
        "skip_wait",
    ),
    (
        "They change only a login, and each hash of a password costs as much as many operations.",
        "login logout start_sso finish_sso change_password create_account_user",
    ),
    (
        "They differ from the simulated sends only in their content.",
        "send_list send_poll send_reaction send_buttons send_location send_contact send_raw",
    ),
];

const SENT: &str = "/messages?client_ref=single-$serial id";
const ROWS: &str = "/batches/$batch taken";
const DRAFT: &str = "/drafts/$form revision";
const OPT_OUTS: &str = "/suppressions phone_number scope source";
const CONTACTS: &str = "/contacts id name";
const GROUPS: &str = "/contact-groups id name";
const MEMBERS: &str = "/contacts?group_id=$group id";
const TEMPLATES: &str = "/channel-templates?instance=$instance name=sale";
const BUTTONS: &str = "/channel-templates/stop-buttons label";

pub(super) const OPERATIONS: &[Operation] = &[
    call("create_account", 0).body(r#"{"name":"shop"}"#),
    call("change_account", 1).body(r#"{"stop_words":["halt$serial"]}"#).audit("account.updated"),
    call("update_account", 1).body(r#"{"marketing_cap":$cap}"#).view("/account marketing_cap").audit("account.updated"),
    call("suspend_account", 2).body(r#"{"account_id":"shop","suspended":$suspended}"#).view("operations:/accounts suspended").audit("account"),
    call("create_backup", 0).body(r#"{"file":"/backup"}"#),
    call("release_restore", 0).body(r#"{"resend":$resend}"#).view("operations:/readyz held").audit("restore.released"),
    call("confirm_restored_batch", 0).body(r#"{"batch_id":$batch}"#).view("/batches/$batch unconfirmed").audit("restore.confirmed"),
    call("create_batch", 1).body(r#"{"name":"$name","content":"$campaign","instances":[$senders]$rules}"#).view("/batches id").audit("batch.created"),
    call("upload_recipients", 2).of("$open").query("?from_row=$next_row").body("$list").view(ROWS).audit("batch.rows_added"),
    call("add_batch_audience", 3).of("$open").body("$audience").view(ROWS).audit("batch.rows_added"),
    call("seal_batch", 1).of("$open").view("/batches/$batch sealed").audit("batch.sealed"),
    call("start_batch", 3).of("$draft").view("/batches/$batch started_at").audit("batch.started"),
    call("pause_batch", 3).of("$running").view("/batches/$batch state=paused").audit("batch.paused"),
    call("resume_batch", 1).of("$paused").view("/batches/$batch state=paused").audit("batch.resumed"),
    call("cancel_batch", 4).of("$unfinished").view("/batches/$batch state=cancelled").audit("batch.cancelled"),
    call("update_batch", 2).of("$unfinished").body("$change").view("/batches/$batch start_at end_at rate").audit("batch.updated"),
    call("retry_batch", 6).of("$ended").body("$retry").view("/batches/$batch retries").audit("batch.retried"),
    call("replace_batch", 1).of("$draft").body("$replacement").view("/batches/$batch replaced_by").audit("batch.updated"),
    call("create_draft", 1).body(r#"{"forms":{"message":"name=$serial"}}"#).view("/drafts id").audit("draft.created"),
    call("update_draft", 1).of("$form").body("$draft_change").view(DRAFT),
    call("upload_draft_list", 1).of("$form").body("$list").view(DRAFT).audit("draft"),
    call("test_draft", 1).of("$form").body(r#"{"batch":{"name":"Test","content":"Test","instances":[$instance]},"recipients":["$tester"]}"#).view("/messages?recipient=$tester id"),
    call("add_draft_rows", 0).of("$form").query("?batch_id=$batch").view(ROWS).audit("batch.rows_added"),
    call("start_draft", 0).of("$form").body(r#"{"campaign":{"batch":{"name":"$name","content":"$campaign","instances":[$senders]}}}"#).view("/drafts/$form batch_id").audit("batch.created"),
    call("delete_draft", 1).of("$form").view("/drafts id").audit("draft.deleted"),
    call("test_batch", 1).of("$batch").body(r#"{"recipients":["$tester"]}"#).view("/messages?recipient=$tester id"),
    call("send_message", 3).body(r#"{$single,"content":"Hello"}"#).view(SENT),
    call("send_template", 1).body(r#"{$single,"name":"order_update","parameters":{"1":"4711"}}"#).view(SENT),
    call("send_media", 1).body(r#"{$single,"media_id":$media}"#).view(SENT),
    call("send_bulk", 1).body(r#"{"instance":$instance,"messages":[{$addressee,"content":"Hello"}]}"#).view(SENT),
    call("cancel_message", 2).of("$message").view("/messages/$message status=cancelled"),
    call("upload_media", 1).body("$private file $serial"),
    call("delete_media", 1).of("$media").view("/media/$media id").audit("media.deleted"),
    call("create_instance", 1).body(r#"{"instance_name":"number-$serial"}"#).view("/instances id").audit("instance.created"),
    call("update_instance", 1).of("$instance").body(r#"{"instance_name":"number-$serial"}"#).view("/instances instance_name").audit("instance.updated"),
    call("delete_instance", 2).of("$instance").view("/instances id").audit("instance.deleted"),
    call("update_instance", 1).of("$instance").body(r#"{"pacing":{"rate":{"count":3,"per":"second"}}}"#).view("/instances/$instance/pacing rate").audit("instance.updated"),
    call("pause_instance", 1).of("$instance").view("/instances/$instance paused").audit("instance.paused"),
    call("resume_instance", 2).of("$instance").view("/instances/$instance paused").audit("instance.resumed"),
    call("disconnect_instance", 1).of("$instance").audit("instance.disconnected"),
    call("connect_instance", 2).of("$instance").audit("instance.connected"),
    call("purge_instance", 2).of("$instance").view("/stats?instance=$instance cancelled").audit("instance.purged"),
    call("create_suppression", 2).body(r#"{"phone_number":"$person"}"#).view(OPT_OUTS).audit("suppression.created"),
    call("import_suppressions", 1).body("phone\n$person\n").view(OPT_OUTS).audit("suppression.created"),
    call("delete_suppression", 3).of("$blocked").view(OPT_OUTS).audit("suppression.deleted"),
    call("confirm_possible_opt_out", 1).body(r#"{"phone_number":"$undecided"}"#).view("/possible-opt-outs phone_number").audit("suppression.confirmed"),
    call("dismiss_possible_opt_out", 1).body(r#"{"phone_number":"$undecided"}"#).view("/possible-opt-outs phone_number").audit("suppression.dismissed"),
    call("erase_person", 4).of("$person").view("/people/$person id").audit("person.erased"),
    call("create_contact", 1).body(r#"{"name":"Sara","phone_number":"$person"}"#).view(CONTACTS),
    call("replace_contact", 1).of("$contact").body(r#"{"name":"Sara $serial"}"#).view(CONTACTS),
    call("update_contact", 1).of("$contact").body(r#"{"name":"Sara $serial"}"#).view(CONTACTS),
    call("delete_contact", 1).of("$contact").view(CONTACTS).audit("contact.deleted"),
    call("import_contacts", 1).query("?group_id=$group").body("$list").view(MEMBERS).audit("contact.imported"),
    call("create_contact_group", 1).body(r#"{"name":"group-$serial"}"#).view(GROUPS).audit("contact_group.created"),
    call("name_contact_group", 1).of("$group").body(r#"{"name":"group-$serial"}"#).view(GROUPS).audit("contact_group.named"),
    call("delete_contact_group", 1).of("$group").view(GROUPS).audit("contact_group.deleted"),
    call("add_to_contact_group", 1).of("$group").body(r#"{"contact_ids":[$contact]}"#).view(MEMBERS).audit("contact_group.joined"),
    call("remove_from_contact_group", 1).of("$members").body(r#"{"contact_ids":[$contact]}"#).view(MEMBERS).audit("contact_group.left"),
    call("clear_contact_group", 1).of("$members").view(MEMBERS).audit("contact_group.cleared"),
    call("create_template", 1).body(r#"{"name":"text-$serial","content":"Hello"}"#).view("/templates id").audit("template.created"),
    call("sync_channel_templates", 1).body(r#"{"instance":$instance}"#),
    call("create_channel_template", 1).body(r#"{"instance":$instance,"name":"sale","language":"en_US","category":"marketing",$components}"#).view(TEMPLATES).audit("template.created"),
    call("edit_channel_template", 1).body(r#"{"instance":$instance,"name":"$template",$components}"#).audit("template.edited"),
    call("delete_channel_template", 1).body(r#"{"instance":$instance,"name":"$template"}"#).view(TEMPLATES).audit("template.deleted"),
    call("declare_stop_button", 1).body(r#"{"instance":$instance,"name":"autumn_offer","label":"Stop offers"}"#).view(BUTTONS).audit("stop_button.declared"),
    call("remove_stop_button", 1).body(r#"{"name":"autumn_offer","label":"$button"}"#).view(BUTTONS).audit("stop_button.removed"),
    call("create_api_key", 1).body(r#"{"name":"Shop","permissions":["send_message"]}"#).view("/api-keys id").audit("key.created"),
    call("update_api_key", 1).of("$key").body(r#"{"name":"Shop $serial"}"#).view("/api-keys name").audit("key.updated"),
    call("rotate_api_key", 1).of("$key").body(r#"{"overlap_s":0}"#).view("/api-keys prefix").audit("key.rotated"),
    call("revoke_api_key", 1).of("$key").view("/api-keys revoked_at").audit("key.revoked"),
    call("create_user", 0).body(r#"{"email":"user$serial@example.com","password":"seven green camels","role":"sender"}"#).view("/users id").audit("user.created"),
    call("update_user", 1).of("$user").body(r#"{"role":"viewer"}"#).view("/users role").audit("user.updated"),
    call("delete_user", 1).of("$user").view("/users id").audit("user.removed"),
    call("create_webhook", 0).body(r#"{"url":"https://receiver.test/","events":["message.received"]}"#).view("/webhooks id").audit("webhook.created"),
    call("update_webhook", 1).of("$webhook").body(r#"{"url":"https://receiver.test/$serial","enabled":true}"#).view("/webhooks url").audit("webhook"),
    call("rotate_webhook_secret", 1).of("$webhook").audit("webhook.secret_rotated"),
    call("test_webhook", 1).of("$webhook").body(r#"{"event":"message.received"}"#),
    call("resend_webhook_events", 1).of("$webhook").body(r#"{"since":"$earlier"}"#).audit("webhook.resent"),
    call("delete_webhook", 1).of("$webhook").view("/webhooks id").audit("webhook.deleted"),
];

const fn call(route: &'static str, weight: u32) -> Operation {
    Operation {
        route,
        weight,
        subject: "",
        query: "",
        body: "",
        view: "",
        audit: "",
    }
}

impl Operation {
    const fn of(self, subject: &'static str) -> Self {
        Self { subject, ..self }
    }

    const fn query(self, query: &'static str) -> Self {
        Self { query, ..self }
    }

    const fn body(self, body: &'static str) -> Self {
        Self { body, ..self }
    }

    const fn view(self, view: &'static str) -> Self {
        Self { view, ..self }
    }

    const fn audit(self, audit: &'static str) -> Self {
        Self { audit, ..self }
    }
}
