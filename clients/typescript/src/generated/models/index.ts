/* tslint:disable */
/* eslint-disable */
/**
 * A column that may say who wants messages.
 * @export
 * @interface AnswerColumn
 */
export interface AnswerColumn {
    /**
     * Name of the column.
     */
    column: string;
    /**
     * Its first different values, at most 12.
     */
    values: Array<string>;
}

/**
 * 
 * @export
 */
export const AttributedBy = {
    Token: 'token',
    Recipient: 'recipient',
} as const;
export type AttributedBy = typeof AttributedBy[keyof typeof AttributedBy];

/**
 * Everybody who is in at least one of these groups and campaigns.
 * @export
 * @interface Audience
 */
export interface Audience {
    /**
     * Set this to true, in place of groups, for every contact of the account. It is not
     * possible in `exclude`. Default: false.
     */
    all_contacts?: boolean | null | undefined;
    /**
     * Rows of up to 20 earlier campaigns.
     */
    batches?: Array<EarlierRows> | null | undefined;
    /**
     * Id of a group of contacts. For several, use `group_ids`.
     */
    group_id?: number | null | undefined;
    /**
     * Ids of up to 20 groups.
     */
    group_ids?: Array<number> | null | undefined;
}
/**
 * A check of who still belongs to the audience of a campaign.
 * @export
 * @interface AudienceCheck
 */
export interface AudienceCheck {
    /**
     * Why the last attempt has failed. The check is repeated until it succeeds.
     */
    error?: string | null | undefined;
    /**
     * Rows of the campaign, of its sources and of its exclusions that were read or changed so far.
     */
    rows_processed: number;
}

/**
 * 
 * @export
 */
export const AudienceMode = {
    Checked: 'checked',
    Growing: 'growing',
    Fixed: 'fixed',
} as const;
export type AudienceMode = typeof AudienceMode[keyof typeof AudienceMode];

/**
 * A campaign, and the audience that it would take.
 * @export
 * @interface AudiencePreviewRequest
 */
export interface AudiencePreviewRequest {
    /**
     * As in `POST /batches/{id}/audience`.
     */
    audience: Audience;
    /**
     * As in `POST /batches`.
     */
    batch: BatchInput;
}
/**
 * Rules that pause a campaign until you resume it. One rule needs no setting: every campaign
 * pauses when nearly all of its recent rows fail for one reason that is not about the person.
 * @export
 * @interface AutoPause
 */
export interface AutoPause {
    /**
     * Pause if at least this share of the latest 200 outcomes are failures. Those of
     * `limited_percent` do not count.
     */
    failed_percent?: number | null | undefined;
    /**
     * The same for marketing messages that Meta declines with the code 131049 or 131066.
     */
    limited_percent?: number | null | undefined;
    /**
     * Pause when WhatsApp pauses the template or moves it from utility to marketing, restricts one
     * of the numbers or rates one low.
     */
    on_restriction?: boolean | undefined;
    /**
     * Pause if at least ten people opt out through the numbers of the campaign while it runs, and
     * they are this share of its sent rows.
     */
    opt_out_percent?: number | null | undefined;
}
/**
 * What WhatsApp said when it banned a linked phone.
 * @export
 * @interface Ban
 */
export interface Ban {
    /**
     * The cause as a sentence for people.
     */
    cause: string;
    /**
     * WhatsApp's code of the cause.
     */
    code: number;
    /**
     * The notice as WhatsApp sent it. Keep it for an appeal: it is sent only once.
     */
    notice?: string | null | undefined;
    /**
     * End of the ban, if WhatsApp named one.
     */
    until?: string | null | undefined;
    /**
     * WhatsApp's page about it.
     */
    url?: string | null | undefined;
}
/**
 * A campaign in a list.
 * @export
 * @interface Batch
 */
export interface Batch {
    /**
     * The groups and campaigns that it has taken as audiences.
     */
    audience?: Exclusion | null | undefined;
    /**
     * When the last check of all its waiting rows began, usually at the start or at a resume. A
     * pause clears it. Each row is also judged at its turn.
     */
    audience_checked_at?: string | null | undefined;
    /**
     * `checked`, `growing` or `fixed`: how it follows its audience, its exclusions and the values
     * of its contacts.
     */
    audience_mode?: AudienceMode | null | undefined;
    /**
     * Your own rules for pausing the campaign.
     */
    auto_pause?: AutoPause | null | undefined;
    /**
     * Set while Zajil copies its rows, and if that has failed.
     */
    copy?: BatchCopy | null | undefined;
    /**
     * Country of phone numbers without a country code.
     */
    country?: string | null | undefined;
    /**
     * Time at which the campaign was created.
     */
    created_at: string;
    /**
     * How `only` reads a date such as 03/04/2027.
     */
    date_order?: DateOrder | null | undefined;
    /**
     * Target completion time.
     */
    deadline?: string | null | undefined;
    /**
     * What happens to rows whose recipient has an earlier row: `skip` or `keep`.
     */
    duplicates: Duplicates;
    /**
     * Time at which unsent rows expire.
     */
    end_at?: string | null | undefined;
    /**
     * Time at which the campaign was finished or cancelled.
     */
    ended_at?: string | null | undefined;
    /**
     * People whose rows are skipped.
     */
    exclude?: Exclusion | null | undefined;
    /**
     * Id of the campaign.
     */
    id: number;
    /**
     * Whether its rows are not all copied. The campaign then cannot be started or sealed.
     */
    incomplete?: boolean | undefined;
    /**
     * The audience that is not wholly copied.
     */
    incomplete_audience?: Exclusion | null | undefined;
    /**
     * The numbers that send the messages.
     */
    instances: Array<InstanceName>;
    /**
     * Language of amounts and dates in workbooks whose formats name none.
     */
    list_language?: string | null | undefined;
    /**
     * The campaign does not start if it would send to more people than this.
     */
    max_people?: number | null | undefined;
    /**
     * Name of the campaign.
     */
    name: string;
    /**
     * Earliest start of a retry, if WhatsApp asks for a wait.
     */
    not_before?: string | null | undefined;
    /**
     * What happens when the outcome of a send is unknown: `unknown` stops, `resend` sends again
     * and may duplicate.
     */
    on_ambiguous: OnAmbiguous;
    /**
     * The rows that it takes, as conditions such as `City=Jeddah`.
     */
    only?: Array<string> | undefined;
    /**
     * Where the campaign stands within its state, such as `copying` or `scheduled` for a draft.
     */
    phase?: BatchPhase | null | undefined;
    /**
     * Why the campaign waits in this phase. Absent while it is sending, and after its end.
     */
    phase_cause?: ErrorCause | null | undefined;
    /**
     * With `retry_declined`: set from the end of the campaign until the retry is created. Outside
     * of lists, a first campaign also shows the plans of its retries here.
     */
    planned_retry?: PlannedRetry | null | undefined;
    /**
     * Highest rate of all its numbers together.
     */
    rate?: Rate | null | undefined;
    /**
     * Column of the lists that contains the phone numbers, if the campaign names one.
     */
    recipient_column?: string | null | undefined;
    /**
     * Id of the campaign that has taken its place, with another text, audience or exclusion.
     */
    replaced_by?: number | null | undefined;
    /**
     * Whether it retries the rows that Meta declines by itself.
     */
    retry_declined?: boolean | undefined;
    /**
     * Id of the campaign whose rows this one sends again.
     */
    retry_of?: number | null | undefined;
    /**
     * The automatic retry that has begun and not ended. Only a first campaign shows it, and not in
     * lists. A cancel of that campaign cancels the retry.
     */
    running_retry_id?: number | null | undefined;
    /**
     * Whether the campaign accepts no more rows.
     */
    sealed: boolean;
    /**
     * Local times at which rows are sent.
     */
    sending_hours?: SendingHours | null | undefined;
    /**
     * Time at which the campaign starts automatically.
     */
    start_at?: string | null | undefined;
    /**
     * Why its last start was refused, or why it cannot be started: `too_many_people`,
     * `template_edited_since`, `template_variables_edited`, `batch_incomplete`, `batch_replaced`,
     * `group_deleted` or `replacement_unfinished`.
     */
    start_refusal?: ErrorCause | null | undefined;
    /**
     * Time at which the campaign was started.
     */
    started_at?: string | null | undefined;
    /**
     * `draft`, `running`, `paused`, `finished` or `cancelled`.
     */
    state: BatchState;
    /**
     * Time to live of each message in seconds.
     */
    ttl: number;
    /**
     * After a restore: why the campaign can neither send nor be retried, and what to do.
     */
    unconfirmed?: string | null | undefined;
    /**
     * `unconfirmed` with its code.
     */
    unconfirmed_cause?: ErrorCause | null | undefined;
}


/**
 * Fields of a campaign to change. `null` removes a time or a rule.
 * @export
 * @interface BatchChange
 */
export interface BatchChange {
    /**
     * `checked`, `growing` or `fixed`, as in `POST /batches`.
     */
    audience_mode?: AudienceMode | null | undefined;
    /**
     * Replaces all your own rules for pausing the campaign.
     */
    auto_pause?: AutoPause | null | undefined;
    /**
     * Target completion time.
     */
    deadline?: string | null | undefined;
    /**
     * Time at which unsent rows expire, even during a pause.
     */
    end_at?: string | null | undefined;
    /**
     * As in `POST /batches`. It cannot change once the campaign is both started and sealed.
     */
    max_people?: number | null | undefined;
    /**
     * Name for your reference.
     */
    name?: string | null | undefined;
    /**
     * Highest rate of all its numbers together.
     */
    rate?: Rate | null | undefined;
    /**
     * As in `POST /batches`. Once the campaign has finished, cancel it to stop its planned
     * retry.
     */
    retry_declined?: boolean | null | undefined;
    /**
     * Local times at which rows are sent. Their zones cannot change once there are rows.
     */
    sending_hours?: SendingHours | null | undefined;
    /**
     * Time at which a draft starts automatically, at most 30 days after its creation.
     */
    start_at?: string | null | undefined;
}


/**
 * The copy of an audience, of a stored list or of the rows of a retry. `rows_received` shows its
 * progress.
 * @export
 * @interface BatchCopy
 */
export interface BatchCopy {
    /**
     * Why the copy has ended without all rows.
     */
    failure?: ErrorCause | null | undefined;
    /**
     * Whether it was paused during the copy. It then sends nothing until it is resumed.
     */
    paused: boolean;
    /**
     * Whether the campaign starts when the copy is done: at once, or at its `start_at`.
     */
    starts: boolean;
}
/**
 * A campaign with its progress.
 * @export
 * @interface BatchDetail
 */
export interface BatchDetail {
    /**
     * The groups and campaigns that it has taken as audiences.
     */
    audience?: Exclusion | null | undefined;
    /**
     * When the last check of all its waiting rows began, usually at the start or at a resume. A
     * pause clears it. Each row is also judged at its turn.
     */
    audience_checked_at?: string | null | undefined;
    /**
     * `checked`, `growing` or `fixed`: how it follows its audience, its exclusions and the values
     * of its contacts.
     */
    audience_mode?: AudienceMode | null | undefined;
    /**
     * Your own rules for pausing the campaign.
     */
    auto_pause?: AutoPause | null | undefined;
    /**
     * Set while Zajil copies its rows, and if that has failed.
     */
    copy?: BatchCopy | null | undefined;
    /**
     * Country of phone numbers without a country code.
     */
    country?: string | null | undefined;
    /**
     * Time at which the campaign was created.
     */
    created_at: string;
    /**
     * How `only` reads a date such as 03/04/2027.
     */
    date_order?: DateOrder | null | undefined;
    /**
     * Target completion time.
     */
    deadline?: string | null | undefined;
    /**
     * What happens to rows whose recipient has an earlier row: `skip` or `keep`.
     */
    duplicates: Duplicates;
    /**
     * Time at which unsent rows expire.
     */
    end_at?: string | null | undefined;
    /**
     * Time at which the campaign was finished or cancelled.
     */
    ended_at?: string | null | undefined;
    /**
     * People whose rows are skipped.
     */
    exclude?: Exclusion | null | undefined;
    /**
     * Id of the campaign.
     */
    id: number;
    /**
     * Whether its rows are not all copied. The campaign then cannot be started or sealed.
     */
    incomplete?: boolean | undefined;
    /**
     * The audience that is not wholly copied.
     */
    incomplete_audience?: Exclusion | null | undefined;
    /**
     * The numbers that send the messages.
     */
    instances: Array<InstanceName>;
    /**
     * Language of amounts and dates in workbooks whose formats name none.
     */
    list_language?: string | null | undefined;
    /**
     * The campaign does not start if it would send to more people than this.
     */
    max_people?: number | null | undefined;
    /**
     * Name of the campaign.
     */
    name: string;
    /**
     * Earliest start of a retry, if WhatsApp asks for a wait.
     */
    not_before?: string | null | undefined;
    /**
     * What happens when the outcome of a send is unknown: `unknown` stops, `resend` sends again
     * and may duplicate.
     */
    on_ambiguous: OnAmbiguous;
    /**
     * The rows that it takes, as conditions such as `City=Jeddah`.
     */
    only?: Array<string> | undefined;
    /**
     * Where the campaign stands within its state, such as `copying` or `scheduled` for a draft.
     */
    phase?: BatchPhase | null | undefined;
    /**
     * Why the campaign waits in this phase. Absent while it is sending, and after its end.
     */
    phase_cause?: ErrorCause | null | undefined;
    /**
     * With `retry_declined`: set from the end of the campaign until the retry is created. Outside
     * of lists, a first campaign also shows the plans of its retries here.
     */
    planned_retry?: PlannedRetry | null | undefined;
    /**
     * Highest rate of all its numbers together.
     */
    rate?: Rate | null | undefined;
    /**
     * Column of the lists that contains the phone numbers, if the campaign names one.
     */
    recipient_column?: string | null | undefined;
    /**
     * Id of the campaign that has taken its place, with another text, audience or exclusion.
     */
    replaced_by?: number | null | undefined;
    /**
     * Whether it retries the rows that Meta declines by itself.
     */
    retry_declined?: boolean | undefined;
    /**
     * Id of the campaign whose rows this one sends again.
     */
    retry_of?: number | null | undefined;
    /**
     * The automatic retry that has begun and not ended. Only a first campaign shows it, and not in
     * lists. A cancel of that campaign cancels the retry.
     */
    running_retry_id?: number | null | undefined;
    /**
     * Whether the campaign accepts no more rows.
     */
    sealed: boolean;
    /**
     * Local times at which rows are sent.
     */
    sending_hours?: SendingHours | null | undefined;
    /**
     * Time at which the campaign starts automatically.
     */
    start_at?: string | null | undefined;
    /**
     * Why its last start was refused, or why it cannot be started: `too_many_people`,
     * `template_edited_since`, `template_variables_edited`, `batch_incomplete`, `batch_replaced`,
     * `group_deleted` or `replacement_unfinished`.
     */
    start_refusal?: ErrorCause | null | undefined;
    /**
     * Time at which the campaign was started.
     */
    started_at?: string | null | undefined;
    /**
     * `draft`, `running`, `paused`, `finished` or `cancelled`.
     */
    state: BatchState;
    /**
     * Time to live of each message in seconds.
     */
    ttl: number;
    /**
     * After a restore: why the campaign can neither send nor be retried, and what to do.
     */
    unconfirmed?: string | null | undefined;
    /**
     * `unconfirmed` with its code.
     */
    unconfirmed_cause?: ErrorCause | null | undefined;
    /**
     * Ids of all its attempts, oldest first: its retries, the campaigns whose audience has taken
     * its unsent rows, and the attempts of those.
     */
    attempts?: Array<number> | undefined;
    /**
     * Set while the campaign checks who still belongs to its audience.
     */
    audience_check?: AudienceCheck | null | undefined;
    /**
     * Rows by the first button that their recipient tapped.
     */
    button_taps?: Array<ButtonTaps> | undefined;
    /**
     * Number of messages with each status.
     */
    by_status: { [key: string]: number; };
    /**
     * The clicks and purchases that your site has reported.
     */
    conversions?: ConversionFigures | undefined;
    /**
     * For ten minutes after the `audience` of a new campaign was copied: the result of the copy.
     * The response then has its warnings, too.
     */
    copied?: UploadResult | null | undefined;
    /**
     * Why the last attempt to copy its rows has failed. The copy goes on by itself.
     */
    copy_error?: ErrorCause | null | undefined;
    /**
     * What Meta charges for the rows that are delivered so far.
     */
    cost?: Cost | null | undefined;
    /**
     * Names of its numbers that were deleted. Their unsent rows are `cancelled`.
     */
    deleted_instances?: Array<string> | undefined;
    /**
     * Rows that were skipped because their recipient has an earlier row.
     */
    duplicate_rows: number;
    /**
     * Estimated completion time. `null` while the campaign is paused, or rows wait for something
     * whose end is not known.
     */
    eta?: string | null | undefined;
    /**
     * Rows whose recipient the campaign excludes.
     */
    excluded?: number | undefined;
    /**
     * When unsent rows expire, by `ttl` or `end_at`.
     */
    expires_at?: string | null | undefined;
    /**
     * Estimated number of rows that will expire before their turn. A number that cannot send for
     * an unknown time is assumed to send again in an hour. 0 while the campaign is paused.
     */
    expiring?: number | undefined;
    /**
     * Failed rows by reason and error code, the most frequent first.
     */
    failures?: Array<FailedRows> | undefined;
    /**
     * If this is a later attempt: the id of the campaign's first attempt.
     */
    first_batch?: number | null | undefined;
    /**
     * Rows that are `sent`, but that WhatsApp holds back to see how earlier recipients react.
     */
    held_back?: number | undefined;
    /**
     * Results by language, if the campaign has a `language_column`. The most frequent comes first.
     */
    languages?: Array<LanguageResults> | undefined;
    /**
     * The same rows by the last button that their recipient tapped.
     */
    last_button_taps?: Array<ButtonTaps> | undefined;
    /**
     * With status 202: the numbers that have not confirmed the change yet.
     */
    missing?: Array<string> | undefined;
    /**
     * Those of `suppressed` that lack consent by a column of the list or of their contact.
     */
    no_consent?: number | undefined;
    /**
     * Those of `suppressed` that do not meet `only`. That is no opt-out.
     */
    not_in_filter?: number | undefined;
    /**
     * Rows whose recipient then opted out.
     */
    opt_outs?: number | undefined;
    /**
     * Why the campaign is paused.
     */
    pause?: BatchPause | null | undefined;
    /**
     * The same counts for each number that has messages.
     */
    per_instance: Array<InstanceStats>;
    /**
     * Messages per second that were sent lately.
     */
    rate_now: number;
    /**
     * Rows that were refused because of errors.
     */
    refused: number;
    /**
     * Ids of its latest 100 reminders, oldest first: the campaigns whose audience has taken its
     * rows, and that are no attempts.
     */
    reminders?: Array<number> | undefined;
    /**
     * Rows whose recipient wrote back or tapped a button.
     */
    replies?: number | undefined;
    /**
     * Ids of the campaigns that send its rows again, oldest first.
     */
    retries?: Array<number> | undefined;
    /**
     * The retries that are possible now, and that would take at least one row.
     */
    retry_options?: Array<RetryOption> | undefined;
    /**
     * The most rows that a retry with the reason `unknown` would take. They are not among
     * `retry_options`, because their people may get the message twice.
     */
    retryable_unknown?: number | undefined;
    /**
     * Rows processed so far. Use this value as `from_row` to resume an upload.
     */
    rows_received: number;
    /**
     * How many of the `failed` messages were left out on purpose. Subtract them to get the real
     * failures.
     */
    skipped?: number | undefined;
    /**
     * Rows whose recipient opted out, has not consented, or is not in the filter.
     */
    suppressed: number;
    /**
     * Rows that became messages, without those that a later no of their person has skipped.
     */
    taken: number;
    /**
     * Set while an edit of the template keeps the campaign from sending.
     */
    template_change?: TemplateChange | null | undefined;
    /**
     * Unsettled rows by time zone, if the campaign has sending hours.
     */
    time_zones?: Array<TimeZoneRows> | undefined;
    /**
     * What the unsettled rows of each number wait for.
     */
    waiting?: Array<BatchWait> | undefined;
    /**
     * Those with a reply that is no tap, reaction or opt-out. It is an estimate where the kind of
     * the replies was not stored.
     */
    written_replies?: number | undefined;
}


/**
 * A successful response.
 * @export
 * @interface BatchDetailResponse
 */
export interface BatchDetailResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: BatchDetail;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A campaign: messages for all rows of the lists that are uploaded to it.
 * @export
 * @interface BatchInput
 */
export interface BatchInput {
    /**
     * Whether rules that are left out come from the account. Default: true.
     */
    account_rules?: boolean | null | undefined;
    /**
     * All recipients of the campaign. Zajil copies them in the background, and then seals the
     * campaign. It needs the permission `manage_contacts`.
     */
    audience?: Audience | null | undefined;
    /**
     * `checked` (default) sends the current values of contacts, and skips people who have left
     * the audience or are excluded when their turn comes. `growing` also adds those who join
     * its groups before the start. `fixed` sends the rows as they were copied.
     */
    audience_mode?: AudienceMode | null | undefined;
    /**
     * Your own rules for pausing the campaign.
     */
    auto_pause?: AutoPause | null | undefined;
    /**
     * A template that WhatsApp approved, in place of `content`. Every number must have it.
     */
    channel_template?: BatchTemplate | null | undefined;
    /**
     * Default text for rows that have no `content` of their own.
     */
    content?: string | null | undefined;
    /**
     * Country (ISO 3166) of recipients without a country code. Default: the account's country.
     */
    country?: string | null | undefined;
    /**
     * How `only` reads a date such as 03/04/2027. Without it, rows with such a date are
     * answered with the error `date_order_needed`.
     */
    date_order?: DateOrder | null | undefined;
    /**
     * Target completion time. If the estimate is later, the response contains a warning;
     * sending continues.
     */
    deadline?: string | null | undefined;
    /**
     * What to do with rows whose recipient has an earlier row: `skip` (default) or `keep`.
     */
    duplicates?: Duplicates | null | undefined;
    /**
     * Time at which unsent rows expire, even during a pause.
     */
    end_at?: string | null | undefined;
    /**
     * People whose rows are skipped, in all lists and audiences of the campaign. Groups need
     * the permission `manage_contacts`.
     */
    exclude?: Audience | null | undefined;
    /**
     * Id or name of the number that sends the messages. For several, use `instances`.
     */
    instance?: string | null | undefined;
    /**
     * Ids or names of 1 to 100 numbers that share the recipients. They are divided in
     * proportion to the numbers' rate limits. With the same numbers and rate limits, a person
     * gets every campaign from the same number.
     */
    instances?: Array<string> | null | undefined;
    /**
     * Language of amounts and dates in workbooks whose formats name none.
     * Default: the account's, or else English.
     */
    list_language?: string | null | undefined;
    /**
     * The campaign does not start if it would send to more people than this. After the start,
     * an upload that would exceed the limit gets 422.
     */
    max_people?: number | null | undefined;
    /**
     * A file for all messages. The text becomes its caption, and may be left out. With
     * `channel_template`, the file fills its header.
     */
    media?: MediaChoice | null | undefined;
    /**
     * Name for your reference.
     */
    name: string;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend` sends again
     * and may duplicate. Default: the account's setting.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * Takes only the rows that meet these conditions, in all lists and audiences of the
     * campaign: `City=Jeddah`, `City!=Riyadh`, `City=` (is empty), or `<`, `<=`, `>` and `>=`
     * with a date or a number. In one column, the conditions with `=` are alternatives.
     * `COLUMN=*` takes every row, whatever the column says about consent.
     * `Total=50` also matches `50,00`, and `Visit=2027-04-03` matches every time on that day.
     * A value in quotes, as in `Version="1.10"`, is not read as a number or date.
     */
    only?: Array<string> | null | undefined;
    /**
     * What the messages are for: `marketing` (default) or `service`. For a `channel_template`,
     * its category decides.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Highest rate of all its numbers together.
     */
    rate?: Rate | null | undefined;
    /**
     * Column of the uploaded lists that contains the phone numbers. Default: `recipient`,
     * `phone`, or the only column with a usual name.
     */
    recipient_column?: string | null | undefined;
    /**
     * Whether Zajil retries the rows that Meta declines with 131049 or 131066, 24 hours after
     * the campaign has finished and at most twice. This may cost more. Default: false.
     */
    retry_declined?: boolean | null | undefined;
    /**
     * Local times at which rows are sent.
     */
    sending_hours?: SendingHours | null | undefined;
    /**
     * With `duplicates` set to `keep`: whether a row is skipped if its recipient has an earlier
     * row with exactly the same message. Default: false.
     */
    skip_identical?: boolean | null | undefined;
    /**
     * Time at which the campaign starts automatically (RFC 3339), at most 30 days ahead. A
     * past time starts it at once. It may be a day ago with an API key, and otherwise 15
     * minutes.
     */
    start_at?: string | null | undefined;
    /**
     * With `audience`: whether the campaign starts as soon as its recipients are copied.
     * Default: false.
     */
    start_now?: boolean | null | undefined;
    /**
     * Id of a saved text, in place of `content`. For Meta's templates, use `channel_template`.
     */
    template_id?: number | null | undefined;
    /**
     * Default values for the variables. A row can override them.
     */
    template_variables?: { [key: string]: string; } | null | undefined;
    /**
     * Time to live of each message in seconds, counted from the start of the campaign. 60 to
     * 604,800 (default).
     */
    ttl?: number | null | undefined;
}


/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface BatchPage
 */
export interface BatchPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Batch>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface BatchPageResponse
 */
export interface BatchPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: BatchPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Why a campaign is paused.
 * @export
 * @interface BatchPause
 */
export interface BatchPause {
    /**
     * `client`, or `rule` if the campaign has paused by itself. Only a client resumes it.
     */
    by: PausedBy;
    /**
     * `message` with its code.
     */
    cause?: ErrorCause | null | undefined;
    /**
     * Error code of the channel for that reason.
     */
    channel_code?: number | null | undefined;
    /**
     * Number of failures or opt-outs that the rule counted.
     */
    count?: number | null | undefined;
    /**
     * The cause as a sentence for people.
     */
    message: string;
    /**
     * Number of rows among which it counted them.
     */
    of?: number | null | undefined;
    /**
     * Reason of the most frequent failure that the rule counted, or of the restriction.
     */
    reason?: FailureReason | null | undefined;
    /**
     * What to do before you resume the campaign.
     */
    remedy?: string | null | undefined;
    /**
     * The rule that has paused the campaign: `same_failure`, `template_edited`, `audience_gone`,
     * `invalid_values`, `values_changed`, or a field of `auto_pause`.
     */
    rule?: PauseRule | null | undefined;
    /**
     * Start of the pause.
     */
    since: string;
}



/**
 * 
 * @export
 */
export const BatchPhase = {
    TakingRows: 'taking_rows',
    Copying: 'copying',
    CopyPaused: 'copy_paused',
    Ready: 'ready',
    Scheduled: 'scheduled',
    Counting: 'counting',
    NotStarted: 'not_started',
    Blocked: 'blocked',
    Checking: 'checking',
    Sending: 'sending',
    Paused: 'paused',
    PausedItself: 'paused_itself',
    Unconfirmed: 'unconfirmed',
    RetryPlanned: 'retry_planned',
    Finished: 'finished',
    Cancelled: 'cancelled',
    Replaced: 'replaced',
} as const;
export type BatchPhase = typeof BatchPhase[keyof typeof BatchPhase];

/**
 * What a draft gets in place of its own. Fields that are left out stay as they are.
 * @export
 * @interface BatchReplacement
 */
export interface BatchReplacement {
    /**
     * The people to send to, in place of all lists and audiences of the draft.
     */
    audience?: Audience | null | undefined;
    /**
     * A template that WhatsApp approved, with all its parameters, in place of `content`.
     */
    channel_template?: BatchTemplate | null | undefined;
    /**
     * Text for the rows that have no `content` of their own.
     */
    content?: string | null | undefined;
    /**
     * How `only` reads a date such as 03/04/2027.
     */
    date_order?: DateOrder | null | undefined;
    /**
     * The people to exclude, in place of the present ones. `null` excludes nobody.
     */
    exclude?: Audience | null | undefined;
    /**
     * A file for the new text or template. A text that replaces a text keeps its file.
     */
    media?: MediaChoice | null | undefined;
    /**
     * The filter, in place of the present one. An empty list removes it. Groups and earlier
     * campaigns are read again, but an uploaded list can only lose rows.
     */
    only?: Array<string> | null | undefined;
    /**
     * Id of a saved text, in place of `content`. For Meta's templates, use `channel_template`.
     */
    template_id?: number | null | undefined;
}


/**
 * What a start expects.
 * @export
 * @interface BatchStart
 */
export interface BatchStart {
    /**
     * The start gets 409 if the campaign would send to more people than this. Default: the
     * `max_people` of the campaign.
     */
    max_people?: number | null | undefined;
}

/**
 * 
 * @export
 */
export const BatchState = {
    Draft: 'draft',
    Running: 'running',
    Paused: 'paused',
    Finished: 'finished',
    Cancelled: 'cancelled',
} as const;
export type BatchState = typeof BatchState[keyof typeof BatchState];

/**
 * A template that WhatsApp approved, for all messages of the request.
 * @export
 * @interface BatchTemplate
 */
export interface BatchTemplate {
    /**
     * Parameters in Meta's own format, in place of `parameters`: for carousels, limited-time
     * offers and products. `{{column}}` in a string inserts the value of a column.
     */
    components?: Array<object> | null | undefined;
    /**
     * Language of the template. Without it, the language that was approved first is sent.
     */
    language?: string | null | undefined;
    /**
     * Only for campaigns: the column that chooses the translation of each row, with values
     * such as `ar`, `Arabic` or `en-GB`. Rows for which the template has none get `language`.
     */
    language_column?: string | null | undefined;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * Values by the names of the template variables. `{{column}}` inserts the value of a
     * column. A variable without a value here takes the column of its own name.
     */
    parameters?: { [key: string]: string; } | null | undefined;
    /**
     * Whether line breaks, tabs and runs of spaces in a row's value become one space. WhatsApp
     * allows none in templates, so by default such a row is refused.
     */
    replace_line_breaks?: boolean | null | undefined;
    /**
     * With `language_column`: the values and files of up to 63 other languages. What a
     * translation does not have here, it takes from `parameters`, `components` and `media`.
     */
    translations?: Array<TranslationValues> | null | undefined;
    /**
     * Only for campaigns: whether each language for which the request names no file gets the
     * picture or video that was uploaded with its translation. Not with `components`.
     */
    use_samples?: boolean | null | undefined;
}
/**
 * Who gets which row.
 * @export
 * @interface BatchTest
 */
export interface BatchTest {
    /**
     * 1 to 5 phone numbers.
     */
    recipients: Array<string>;
    /**
     * Number of the row, from 0 to 9,999. Default: the first that became a message. With a
     * `language_column`, the first of each language among the first 1,000 messages.
     */
    row?: number | null | undefined;
}
/**
 * What the unsettled rows of one number wait for.
 * @export
 * @interface BatchWait
 */
export interface BatchWait {
    /**
     * Stable code of the exact cause, such as `daily_limit`. `hold` has its subject.
     */
    cause?: WaitCause | null | undefined;
    /**
     * The restriction, if `reason` is `restricted`.
     */
    hold?: Hold | null | undefined;
    /**
     * The reason as a sentence for people.
     */
    message: string;
    /**
     * Stable code of the reason.
     */
    reason: WaitReason;
    /**
     * What you can do, if the wait does not end by itself.
     */
    remedy?: string | null | undefined;
    /**
     * Whether the node itself sends nothing: its disk is full, or messages have been due for a
     * minute and it knows no reason.
     */
    stalled: boolean;
    /**
     * When the wait ends, or when sending is tried again. `null` if that is not known.
     */
    until?: string | null | undefined;
    /**
     * The number of new people in 24 hours, if this limit causes the wait.
     */
    daily_limit?: number | null | undefined;
    /**
     * Faults in the delivery of the number.
     */
    faults?: Array<DeliveryFault> | undefined;
    /**
     * The number.
     */
    instance: InstanceName;
    /**
     * Set if only the rows in this language wait, because WhatsApp has paused their translation.
     */
    language?: string | null | undefined;
    /**
     * Number of its rows without a final status.
     */
    rows: number;
}


/**
 * A message of a bulk request.
 * @export
 * @interface BulkMessage
 */
export interface BulkMessage {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Message text. Defaults to the bulk's `content`.
     */
    content?: string | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
     */
    country?: string | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number or user id. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Id of a saved text for this message alone.
     */
    template_id?: number | null | undefined;
    /**
     * Values for the variables of this message.
     */
    template_variables?: { [key: string]: string; } | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * Result of one message of a bulk request.
 * @export
 * @interface BulkResult
 */
export interface BulkResult {
    /**
     * Error messages by field, if the message was refused.
     */
    errors?: { [key: string]: Array<string>; } | null | undefined;
    /**
     * Position of the message in the request, from 0.
     */
    index: number;
    /**
     * Id of the message, if it was accepted.
     */
    message_id?: number | null | undefined;
    /**
     * Phone number in E.164 format, or user id. An invalid recipient is returned as it was sent.
     */
    recipient?: string | null | undefined;
    /**
     * `pending` or `scheduled`, if the message was accepted.
     */
    status?: Status | null | undefined;
    /**
     * Whether the message was accepted.
     */
    success: boolean;
}


/**
 * Result of a bulk request.
 * @export
 * @interface BulkSent
 */
export interface BulkSent {
    /**
     * Pass this as `batch_id` to `GET /messages` to list these messages.
     */
    batch_id?: number | null | undefined;
    /**
     * Number of refused messages.
     */
    failure_count: number;
    /**
     * Ids of the accepted messages, in the order of the request.
     */
    message_ids: Array<number>;
    /**
     * Number of accepted messages.
     */
    queued_count: number;
    /**
     * Result of each message, in the order of the request.
     */
    results: Array<BulkResult>;
    /**
     * Same as `queued_count`.
     */
    success_count: number;
    /**
     * Number of messages in the request.
     */
    total: number;
}
/**
 * A successful response.
 * @export
 * @interface BulkSentResponse
 */
export interface BulkSentResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: BulkSent;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A button: with an `id` for replies, or with a `url` that it opens.
 * @export
 * @interface ButtonBody
 */
export interface ButtonBody {
    /**
     * Returned with the reply. Unique in the message. Default: the `title`.
     */
    id?: string | null | undefined;
    /**
     * Label of the button.
     */
    title: string;
    /**
     * URL that the button opens.
     */
    url?: string | null | undefined;
}
/**
 * How often a button was tapped.
 * @export
 * @interface ButtonTaps
 */
export interface ButtonTaps {
    /**
     * Its label, or `other` if the template of the campaign has no such button.
     */
    button: string;
    /**
     * Number of rows.
     */
    count: number;
}
/**
 * A campaign together with its retries.
 * @export
 * @interface CampaignDetail
 */
export interface CampaignDetail {
    /**
     * The first campaign, in whose figures each row has its best outcome among the started
     * retries. Unless `is_merged`, it is the campaign that you asked for, with its own figures.
     */
    batch: BatchDetail;
    /**
     * If `batch` has not begun: id of the draft in which a user of the console is editing it.
     */
    edited_in?: number | null | undefined;
    /**
     * Id of the first campaign.
     */
    first_id: number;
    /**
     * The latest 20 reminders and follow-ups of `batch`, each with its retries, oldest first.
     */
    follow_ups?: Array<CountedBatch> | undefined;
    /**
     * `false` without retries, and above 100,000 rows.
     */
    is_merged: boolean;
    /**
     * Whether all numbers of `batch` are simulated.
     */
    is_simulated: boolean;
    /**
     * Id of a retry that has not ended: a running one, or else a paused one or a draft.
     */
    open_retry_id?: number | null | undefined;
    /**
     * The latest 20 retries with their own figures, oldest first.
     */
    retries: Array<CountedBatch>;
}
/**
 * A successful response.
 * @export
 * @interface CampaignDetailResponse
 */
export interface CampaignDetailResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: CampaignDetail;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A new status of a message, an inbound message, or another event.
 * @export
 * @interface Change
 */
export interface Change {
    /**
     * Time of the change.
     */
    at: string;
    /**
     * Id of the campaign.
     */
    batch_id?: number | null | undefined;
    /**
     * The template that has changed.
     */
    channel_template?: ChangedTemplate | null | undefined;
    /**
     * Id of the number that the change is about.
     */
    instance_id?: number | null | undefined;
    /**
     * Id of the message. `GET /messages/inbound/{id}` shows an inbound one.
     */
    message_id?: number | null | undefined;
    /**
     * Why the number is disconnected or restricted, or why the start of the campaign was refused.
     */
    reason?: ChangeReason | null | undefined;
    /**
     * Phone number or user id of the recipient who opted out, unless they were erased since.
     */
    recipient?: string | null | undefined;
    /**
     * The scope of another opt-out of the recipient, which still applies.
     */
    remaining_scope?: OptOutScope | null | undefined;
    /**
     * What the recipient opted out of: `all` messages or `marketing` only. For a restricted
     * number, the messages that it cannot send, as in `holds` of the number.
     */
    scope?: ChangeScope | null | undefined;
    /**
     * New status of the message or campaign. A number is `connected`, `disconnected` or
     * `restricted`. A campaign may appear again with the same status, when it has made progress.
     */
    status?: ChangeStatus | null | undefined;
    /**
     * `message.status`, `message.received`, `instance.status`, `instance.warned`, `batch.status`,
     * `recipient.opted_out`, `recipient.opt_out_lifted`, `recipient.possibly_opted_out` or
     * `template.changed`.
     */
    type: ChangeType;
    /**
     * The warning of the channel.
     */
    warning?: ChannelWarning | null | undefined;
}



/**
 * 
 * @export
 */
export const ChangeReason = {
    AlreadySent: 'already_sent',
    AttemptsExhausted: 'attempts_exhausted',
    Banned: 'banned',
    BatchIncomplete: 'batch_incomplete',
    ClientOutdated: 'client_outdated',
    ContactDeleted: 'contact_deleted',
    Disconnected: 'disconnected',
    Dropped: 'dropped',
    Excluded: 'excluded',
    InvalidContent: 'invalid_content',
    InvalidToken: 'invalid_token',
    InvalidValues: 'invalid_values',
    LeftGroup: 'left_group',
    LoggedOut: 'logged_out',
    LoginRefused: 'login_refused',
    MarketingCap: 'marketing_cap',
    MissingPermission: 'missing_permission',
    NewerMarketing: 'newer_marketing',
    NoConsent: 'no_consent',
    NoOpenWindow: 'no_open_window',
    NoSuchRecipient: 'no_such_recipient',
    NotAllowed: 'not_allowed',
    NotInFilter: 'not_in_filter',
    Offline: 'offline',
    OutcomeChanged: 'outcome_changed',
    PaymentRequired: 'payment_required',
    Poison: 'poison',
    Quarantined: 'quarantined',
    RecipientMoved: 'recipient_moved',
    Replaced: 'replaced',
    Restricted: 'restricted',
    Session: 'session',
    TemplateEdited: 'template_edited',
    TemplateEditedSince: 'template_edited_since',
    TemplateUnavailable: 'template_unavailable',
    TemporarilyBanned: 'temporarily_banned',
    Temporary: 'temporary',
    Throttled: 'throttled',
    TooManyPeople: 'too_many_people',
    Unpaired: 'unpaired',
} as const;
export type ChangeReason = typeof ChangeReason[keyof typeof ChangeReason];


/**
 * 
 * @export
 */
export const ChangeScope = {
    Account: 'account',
    All: 'all',
    FirstContacts: 'first_contacts',
    Instance: 'instance',
    Marketing: 'marketing',
    Recipient: 'recipient',
    Template: 'template',
} as const;
export type ChangeScope = typeof ChangeScope[keyof typeof ChangeScope];


/**
 * 
 * @export
 */
export const ChangeStatus = {
    Cancelled: 'cancelled',
    Connected: 'connected',
    Delivered: 'delivered',
    Disconnected: 'disconnected',
    Draft: 'draft',
    Expired: 'expired',
    Failed: 'failed',
    Finished: 'finished',
    Paused: 'paused',
    Pending: 'pending',
    Processing: 'processing',
    Read: 'read',
    Restricted: 'restricted',
    Running: 'running',
    Scheduled: 'scheduled',
    Sent: 'sent',
    Suppressed: 'suppressed',
    Unknown: 'unknown',
} as const;
export type ChangeStatus = typeof ChangeStatus[keyof typeof ChangeStatus];


/**
 * 
 * @export
 */
export const ChangeType = {
    MessageStatus: 'message.status',
    MessageReceived: 'message.received',
    InstanceStatus: 'instance.status',
    InstanceWarned: 'instance.warned',
    BatchStatus: 'batch.status',
    RecipientOptedOut: 'recipient.opted_out',
    RecipientPossiblyOptedOut: 'recipient.possibly_opted_out',
    TemplateChanged: 'template.changed',
    RecipientOptOutLifted: 'recipient.opt_out_lifted',
} as const;
export type ChangeType = typeof ChangeType[keyof typeof ChangeType];

/**
 * What an import does to the stored values of a column.
 * @export
 * @interface ChangedColumn
 */
export interface ChangedColumn {
    /**
     * Name of the column.
     */
    column: string;
    /**
     * People whose rows have different texts in this column. The last row counts.
     */
    differing: number;
    /**
     * Stored values that become empty.
     */
    emptied: number;
    /**
     * Stored values that become another text.
     */
    replaced: number;
}
/**
 * A new status or category of a template, or its deletion.
 * @export
 * @interface ChangedTemplate
 */
export interface ChangedTemplate {
    /**
     * Category after the change.
     */
    category: TemplateCategory;
    /**
     * Whether the template was deleted. Its `status` is then `disabled`.
     */
    deleted?: boolean | undefined;
    /**
     * Language of the template, such as `en_US`.
     */
    language: string;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * The category to which the channel is going to move the template.
     */
    next_category?: TemplateCategory | null | undefined;
    /**
     * Category before the change. `null` if the template is new to the number.
     */
    previous_category?: TemplateCategory | null | undefined;
    /**
     * Status before the change. `null` if the template is new to the number.
     */
    previous_status?: TemplateStatus | null | undefined;
    /**
     * The channel's own explanation of the rejection, if it gave one.
     */
    rejection_explanation?: string | null | undefined;
    /**
     * Why the channel rejected the template, such as `invalid_format`.
     */
    rejection_reason?: string | null | undefined;
    /**
     * Status after the change.
     */
    status: TemplateStatus;
}


/**
 * Changes of an account.
 * @export
 * @interface Changes
 */
export interface Changes {
    /**
     * The changes, oldest first.
     */
    changes: Array<Change>;
    /**
     * Pass this value as `after` to read newer changes.
     */
    next_cursor?: string | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ChangesResponse
 */
export interface ChangesResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Changes;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A template that is stored at a channel, such as WhatsApp.
 * @export
 * @interface ChannelTemplate
 */
export interface ChannelTemplate {
    /**
     * `marketing`, `utility` or `authentication`.
     */
    category: TemplateCategory;
    /**
     * Parts of the template, in the channel's own format.
     */
    components: Array<object>;
    /**
     * Time at which Zajil last found that the template was edited.
     */
    edited_at?: string | null | undefined;
    /**
     * The number that can send the template.
     */
    instance: InstanceName;
    /**
     * Language of the template, such as `en_US`.
     */
    language: string;
    /**
     * The most that 1,000 deliveries may cost, in the smallest unit of the currency of the business
     * account. A multiplier for a country can raise it.
     */
    max_price?: number | null | undefined;
    /**
     * Seconds for which Meta tries to deliver a message, if the template sets that time.
     */
    message_send_ttl_seconds?: number | null | undefined;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * The category to which the channel is going to move the template.
     */
    next_category?: TemplateCategory | null | undefined;
    /**
     * Names that `parameters` of a message must have.
     */
    parameters: Array<string>;
    /**
     * How recipients take the template: `high`, `medium` or `low`. `null` until enough have got it.
     */
    quality?: string | null | undefined;
    /**
     * The channel's own explanation of the rejection, if it gave one.
     */
    rejection_explanation?: string | null | undefined;
    /**
     * Why the channel rejected the template, such as `incorrect_category`.
     */
    rejection_reason?: string | null | undefined;
    /**
     * What you can do if the template cannot be sent, or its quality is low.
     */
    remedy?: string | null | undefined;
    /**
     * `remedy` with its code.
     */
    remedy_cause?: ErrorCause | null | undefined;
    /**
     * Id of the picture or video that was uploaded with this translation through Zajil. The file is
     * kept for 400 days, unless you delete it. A document is never kept, because it may be a
     * made-up invoice.
     */
    sample_media_id?: number | null | undefined;
    /**
     * `approved`, `pending`, `rejected`, `paused`, `disabled` or `archived`.
     */
    status: TemplateStatus;
    /**
     * The quick replies that opt a person out.
     */
    stop_buttons?: Array<StopButton> | null | undefined;
}


/**
 * A template for WhatsApp to review.
 * @export
 * @interface ChannelTemplateInput
 */
export interface ChannelTemplateInput {
    /**
     * `marketing`, `utility` or `authentication`. The review may assign another.
     */
    category: TemplateCategory;
    /**
     * Parts of the template in Meta's own format. A header with a picture, video or document
     * takes the id of a stored file as `media_id`, which is its example for the review.
     * Required, except with `library_template_name`.
     */
    components?: Array<object> | null | undefined;
    /**
     * What Meta may alter in pictures and texts, in its own format. Up to 32 KiB.
     */
    degrees_of_freedom_spec?: object | null | undefined;
    /**
     * Meta's word for a special layout, such as `ORDER_DETAILS`. Up to 512 characters.
     */
    display_format?: string | null | undefined;
    /**
     * An example of each variable, by the names that `parameters` of a message has. Not needed
     * for parts that have an `example` in Meta's format.
     */
    examples?: { [key: string]: string; } | null | undefined;
    /**
     * Id or name of a number of the business account.
     */
    instance: string;
    /**
     * Meta's code of the language, such as `ar` or `en_US`.
     */
    language: string;
    /**
     * Optional sentences of a library template, in Meta's format. Up to 32 KiB.
     */
    library_template_body_inputs?: object | null | undefined;
    /**
     * Links and numbers for the buttons of a library template, in Meta's format. Up to 32 KiB.
     */
    library_template_button_inputs?: Array<object> | null | undefined;
    /**
     * The template of Meta's library that has the content. Up to 512 characters.
     */
    library_template_name?: string | null | undefined;
    /**
     * Seconds for which Meta tries to deliver a message: 30 to 900 for authentication, 30 to
     * 43,200 for utility (for both, -1 means 30 days), 43,200 to 2,592,000 for marketing.
     */
    message_send_ttl_seconds?: number | null | undefined;
    /**
     * Name of the template, in English letters. `Winter Sale` becomes `winter_sale`, with a
     * warning, because Meta accepts only lower-case letters, digits and `_`.
     */
    name: string;
    /**
     * The maximum price of a marketing template, in Meta's format: `bid_amount` for 1,000
     * deliveries, in the smallest unit of the currency, and `bid_strategy`. Up to 32 KiB.
     */
    optimization_spec?: object | null | undefined;
    /**
     * Up to 20 quick replies of `components` that opt out. Earlier declarations stay.
     */
    stop_buttons?: Array<StopButtonChoice> | null | undefined;
    /**
     * Meta's word for a special kind, such as `ORDER_STATUS`. Up to 512 characters.
     */
    sub_category?: string | null | undefined;
}


/**
 * A successful response.
 * @export
 * @interface ChannelTemplateListResponse
 */
export interface ChannelTemplateListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<ChannelTemplate>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ChannelTemplateResponse
 */
export interface ChannelTemplateResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ChannelTemplate;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A warning that the channel may restrict or ban the sender, or that the setup needs a repair.
 * @export
 * @interface ChannelWarning
 */
export interface ChannelWarning {
    /**
     * Time at which the channel gave the warning.
     */
    at: string;
    /**
     * `message` with its code.
     */
    cause?: ErrorCause | null | undefined;
    /**
     * Stable code of the warning.
     */
    kind: WarningKind;
    /**
     * What has happened, as a sentence for people.
     */
    message: string;
    /**
     * What you can do.
     */
    remedy: string;
}


/**
 * WhatsApp's quota of new chats.
 * @export
 * @interface ChatQuota
 */
export interface ChatQuota {
    /**
     * New chats in one cycle.
     */
    limit: number;
    /**
     * End of the cycle.
     */
    resets_at?: string | null | undefined;
    /**
     * New chats in this cycle so far.
     */
    used: number;
}
/**
 * What WhatsApp knows about a number.
 * @export
 * @interface CheckedNumber
 */
export interface CheckedNumber {
    /**
     * Whether the number is on WhatsApp.
     */
    _exists: boolean;
    /**
     * Phone number in E.164 format.
     */
    phone_number: string;
    /**
     * Hidden id of the person, if WhatsApp names it.
     */
    user_id?: string | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface CheckedNumberListResponse
 */
export interface CheckedNumberListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<CheckedNumber>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const CloseReason = {
    Disconnected: 'disconnected',
    Offline: 'offline',
    Replaced: 'replaced',
    LoggedOut: 'logged_out',
    Banned: 'banned',
    Quarantined: 'quarantined',
    Unpaired: 'unpaired',
    TemporarilyBanned: 'temporarily_banned',
    ClientOutdated: 'client_outdated',
    LoginRefused: 'login_refused',
} as const;
export type CloseReason = typeof CloseReason[keyof typeof CloseReason];

/**
 * A column to delete from all contacts.
 * @export
 * @interface ColumnDeletion
 */
export interface ColumnDeletion {
    /**
     * Name of the column. `name` and `label` cannot be deleted.
     */
    column: string;
    /**
     * The `next_cursor` of the previous step.
     */
    cursor?: string | null | undefined;
    /**
     * Only count the contacts that have the column, as `matched`. Default: false.
     */
    dry_run?: boolean | null | undefined;
    /**
     * Nothing is changed unless exactly so many contacts have the column.
     */
    expected?: number | null | undefined;
}
/**
 * The values of a column, from which you can build `only`.
 * @export
 * @interface ColumnSummary
 */
export interface ColumnSummary {
    /**
     * Name of the column.
     */
    column: string;
    /**
     * Rows in which the cell is empty or missing.
     */
    empty: number;
    /**
     * Whether the column has further values.
     */
    has_more: boolean;
    /**
     * Its first different values, at most 200. The most frequent comes first.
     */
    values: Array<ValueCount>;
}
/**
 * A person whose reply does ask to stop.
 * @export
 * @interface ConfirmedOptOut
 */
export interface ConfirmedOptOut {
    /**
     * Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * Phone number or user id.
     */
    phone_number: string;
    /**
     * What the person opts out of: `all` messages (default) or `marketing` only.
     */
    scope?: OptOutScope | null | undefined;
}



/**
 * 
 * @export
 */
export const ConnectionStatus = {
    Open: 'open',
    Connecting: 'connecting',
    Close: 'close',
} as const;
export type ConnectionStatus = typeof ConnectionStatus[keyof typeof ConnectionStatus];

/**
 * A contact.
 * @export
 * @interface Contact
 */
export interface Contact {
    /**
     * The columns beside `name` and `label` in which the contact has a text.
     */
    columns?: { [key: string]: string; } | undefined;
    /**
     * What imports have said about the person's consent. Opt-outs are not listed here.
     */
    consent?: Array<ContactAnswer> | undefined;
    /**
     * Time at which the contact was created.
     */
    created_at: string;
    /**
     * The first of `group_ids`.
     */
    group_id?: number | null | undefined;
    /**
     * All groups of the contact.
     */
    group_ids?: Array<number> | undefined;
    /**
     * Id of the contact.
     */
    id: number;
    /**
     * Free-text label.
     */
    label?: string | null | undefined;
    /**
     * Name of the person.
     */
    name?: string | null | undefined;
    /**
     * Phone number in E.164 format.
     */
    phone_number: string;
    /**
     * True if an answer that only the contact keeps, such as a no to SMS or "never asked", stops
     * marketing. Deleting the contact would forget that. Absent otherwise.
     */
    stops_without_opt_out?: boolean | undefined;
}
/**
 * An answer about consent that a contact has stored.
 * @export
 * @interface ContactAnswer
 */
export interface ContactAnswer {
    /**
     * `yes`, `no` or `unclear`, which also stands for "never asked".
     */
    answer: string;
    /**
     * `whatsapp`, `sms`, `messages` (no channel is named) or `status`, or their forms for marketing:
     * `whatsapp_marketing`, `sms_marketing`, `marketing`, `marketing_status` and `email_marketing`.
     * `assumed:NAME` is a column such as `Want offers?`, unless an import has given `NAME=*`.
     * `question:NAME` is a column that an import has declared. `unrecorded` is an imported no whose
     * column was not stored. `column:NAME` is a stop mark, such as `Blocked`, that holds
     * until the column gets another text. `tag:NAME` is the same for a tag such as `No SMS`, which
     * stays with the contact.
     */
    question: string;
}
/**
 * A contact that the recipient can save.
 * @export
 * @interface ContactBody
 */
export interface ContactBody {
    /**
     * Email address.
     */
    email?: string | null | undefined;
    /**
     * Name of the person.
     */
    name: string;
    /**
     * Company.
     */
    organization?: string | null | undefined;
    /**
     * Phone number in E.164 format.
     */
    phone_number: string;
}
/**
 * Fields of a contact to change. `null` clears `name`, `label` or `group_id`.
 * @export
 * @interface ContactChange
 */
export interface ContactChange {
    /**
     * Columns to change. The others keep their texts. An empty text or `null` removes a column.
     */
    columns?: { [key: string]: string; } | null | undefined;
    /**
     * Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * Replaces the first group of the contact, and keeps its others. `null` removes it from all.
     */
    group_id?: number | null | undefined;
    /**
     * Free-text label.
     */
    label?: string | null | undefined;
    /**
     * Name of the person.
     */
    name?: string | null | undefined;
    /**
     * Phone number. Unique in the account.
     */
    phone_number?: string | null | undefined;
}
/**
 * The columns that the contacts of an account have.
 * @export
 * @interface ContactColumnNames
 */
export interface ContactColumnNames {
    /**
     * Begins with `name` and `label`.
     */
    columns: Array<string>;
}
/**
 * A successful response.
 * @export
 * @interface ContactColumnNamesResponse
 */
export interface ContactColumnNamesResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ContactColumnNames;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A group of contacts that has a name.
 * @export
 * @interface ContactGroup
 */
export interface ContactGroup {
    /**
     * Its contacts have it among their `group_ids`.
     */
    id: number;
    /**
     * Unique in the account.
     */
    name: string;
    /**
     * Number of its contacts. Null while they are still being counted after an upgrade.
     */
    size?: number | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ContactGroupListResponse
 */
export interface ContactGroupListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<ContactGroup>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The name of a group.
 * @export
 * @interface ContactGroupName
 */
export interface ContactGroupName {
    /**
     * Unique in the account, and not a number.
     */
    name: string;
}
/**
 * A successful response.
 * @export
 * @interface ContactGroupResponse
 */
export interface ContactGroupResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ContactGroup;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A contact to create.
 * @export
 * @interface ContactInput
 */
export interface ContactInput {
    /**
     * Texts by the name of their column, such as `City`.
     */
    columns?: { [key: string]: string; } | null | undefined;
    /**
     * Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * Your own number for a group of contacts.
     */
    group_id?: number | null | undefined;
    /**
     * Free-text label.
     */
    label?: string | null | undefined;
    /**
     * Name of the person.
     */
    name?: string | null | undefined;
    /**
     * Phone number. Unique in the account.
     */
    phone_number: string;
}
/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface ContactPage
 */
export interface ContactPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Contact>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ContactPageResponse
 */
export interface ContactPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ContactPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Progress of a change to all matching contacts. The counts include the earlier steps.
 * @export
 * @interface ContactProgress
 */
export interface ContactProgress {
    /**
     * Contacts that joined the group, left it, lost the column or were deleted.
     */
    changed: number;
    /**
     * How much of `total` is done.
     */
    checked: number;
    /**
     * The matches are counted first. Nothing is changed during that time.
     */
    is_counting: boolean;
    /**
     * Contacts that matched when they were counted.
     */
    matched: number;
    /**
     * Repeat the request with this `cursor`. Null when all is done.
     */
    next_cursor?: string | null | undefined;
    /**
     * Contacts to read while counting, and then contacts to change.
     */
    total: number;
}
/**
 * A successful response.
 * @export
 * @interface ContactProgressResponse
 */
export interface ContactProgressResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ContactProgress;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ContactResponse
 */
export interface ContactResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Contact;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * What one step of a scan has found. Add up the counts of all steps.
 * @export
 * @interface ContactScan
 */
export interface ContactScan {
    /**
     * Contacts that this step has read.
     */
    checked: number;
    /**
     * The first `limit` matches of this step, newest first.
     */
    contacts: Array<Contact>;
    /**
     * Whether the column has too many different values to list them all.
     */
    has_more_values: boolean;
    /**
     * Contacts that matched in this step.
     */
    matched: number;
    /**
     * The `before` of the next step. Null after the last one.
     */
    next_before?: number | null | undefined;
    /**
     * With `count_stops`: the matches of this step that have `stops_without_opt_out`.
     */
    stops?: number | null | undefined;
    /**
     * Contacts that all steps of a scan read together.
     */
    total: number;
    /**
     * Cells that `only` cannot compare with a date or a number. Their contacts do not match.
     */
    uncompared: Array<UncomparedCells>;
    /**
     * The values of `column` among the matches of this step. An empty value stands for the
     * contacts without this column. A contact with several tags counts for each of them.
     */
    values: Array<ValueCount>;
}
/**
 * A successful response.
 * @export
 * @interface ContactScanResponse
 */
export interface ContactScanResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ContactScan;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Contacts, by their ids or phone numbers.
 * @export
 * @interface ContactSelection
 */
export interface ContactSelection {
    /**
     * At most 1,000 ids.
     */
    contact_ids?: Array<number> | null | undefined;
    /**
     * Country (ISO 3166) of phone numbers without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * At most 1,000 phone numbers.
     */
    phone_numbers?: Array<string> | null | undefined;
}
/**
 * A click or a purchase. To be counted, it needs a `token`, a `recipient`, or both.
 * @export
 * @interface ConversionEvent
 */
export interface ConversionEvent {
    /**
     * The three letters of ISO 4217. Required with `value`.
     */
    currency?: string | null | undefined;
    /**
     * Your id of the event, such as the number of the order. Zajil remembers it for at least
     * 45 days.
     */
    id: string;
    /**
     * Time of the event (RFC 3339). Default: now.
     */
    occurred_at?: string | null | undefined;
    /**
     * Phone number or user id of the person. It is used if no token names a message.
     */
    recipient?: string | null | undefined;
    /**
     * The token from the link.
     */
    token?: string | null | undefined;
    /**
     * `clicked`, or `converted` for a purchase or another goal.
     */
    type: ConversionType;
    /**
     * With `converted`: the amount, as a decimal number. A negative one is not counted.
     */
    value?: string | null | undefined;
}


/**
 * What people have done on your site.
 * @export
 * @interface ConversionEvents
 */
export interface ConversionEvents {
    /**
     * 1 to 100 events.
     */
    events: Array<ConversionEvent>;
}
/**
 * The clicks and purchases that your site has reported for the rows of a campaign.
 * @export
 * @interface ConversionFigures
 */
export interface ConversionFigures {
    /**
     * Rows with at least one click.
     */
    clicked: number;
    /**
     * Rows with at least one purchase.
     */
    converted: number;
    /**
     * Those for which a purchase named the token. The others were found by their recipient.
     */
    converted_by_token: number;
    /**
     * The values of all purchases, with one sum for each currency.
     */
    revenue: Array<RevenueSum>;
}
/**
 * What became of one event.
 * @export
 * @interface ConversionOutcome
 */
export interface ConversionOutcome {
    /**
     * Whether the `token` or the `recipient` has found the message.
     */
    attributed_by?: AttributedBy | null | undefined;
    /**
     * Why the event was not counted, or how a `repeated` one differs from its first report.
     */
    cause?: ErrorCause | null | undefined;
    /**
     * Your id of the event.
     */
    id: string;
    /**
     * `counted`, `repeated` if its id was counted before, or `not_counted`.
     */
    status: ConversionStatus;
}


/**
 * What became of reported events.
 * @export
 * @interface ConversionReport
 */
export interface ConversionReport {
    /**
     * One entry for each event, in the order of the request.
     */
    events: Array<ConversionOutcome>;
}
/**
 * A successful response.
 * @export
 * @interface ConversionReportResponse
 */
export interface ConversionReportResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ConversionReport;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const ConversionStatus = {
    Counted: 'counted',
    Repeated: 'repeated',
    NotCounted: 'not_counted',
} as const;
export type ConversionStatus = typeof ConversionStatus[keyof typeof ConversionStatus];


/**
 * 
 * @export
 */
export const ConversionType = {
    Clicked: 'clicked',
    Converted: 'converted',
} as const;
export type ConversionType = typeof ConversionType[keyof typeof ConversionType];

/**
 * Billable messages and their cost. A message counts with the amount that Meta has reported for it,
 * or else with your price for the UTC day on which it was accepted. Meta's invoice decides.
 * @export
 * @interface Cost
 */
export interface Cost {
    /**
     * Number of messages that cost something.
     */
    billable: number;
    /**
     * Currency of `estimate`. It is that of the prices, unless all amounts are in other currencies.
     */
    currency?: string | null | undefined;
    /**
     * A decimal number. `null` if the account has no prices and Meta has reported no amount.
     */
    estimate?: string | null | undefined;
    /**
     * By category and country, the most frequent first.
     */
    items: Array<CostItem>;
    /**
     * Sums in further currencies, which `estimate` does not include.
     */
    other_currencies?: Array<CostSum> | undefined;
    /**
     * Those for which Meta has reported an amount.
     */
    reported?: number | undefined;
    /**
     * Those that have neither a reported amount nor a price. The estimate leaves them out.
     */
    unpriced: number;
}
/**
 * The billable messages of one category and country. Those with a reported amount have an item of
 * their own, and so do those with another price.
 * @export
 * @interface CostItem
 */
export interface CostItem {
    /**
     * Category as Meta reports it.
     */
    category: PriceCategory;
    /**
     * Number of messages.
     */
    count: number;
    /**
     * Country (ISO 3166) of the recipients, if it is known.
     */
    country?: string | null | undefined;
    /**
     * Currency of `price` and `estimate`.
     */
    currency?: string | null | undefined;
    /**
     * Price of all.
     */
    estimate?: string | null | undefined;
    /**
     * Whether `estimate` is the sum of amounts that Meta has reported.
     */
    is_reported?: boolean | undefined;
    /**
     * Price of one, as a decimal number. `null` for reported amounts, which can differ.
     */
    price?: string | null | undefined;
}


/**
 * The part of a cost that is in one currency.
 * @export
 * @interface CostSum
 */
export interface CostSum {
    /**
     * The three letters of ISO 4217.
     */
    currency: string;
    /**
     * A decimal number.
     */
    estimate: string;
}
/**
 * A campaign with the counts of its messages.
 * @export
 * @interface CountedBatch
 */
export interface CountedBatch {
    /**
     * The groups and campaigns that it has taken as audiences.
     */
    audience?: Exclusion | null | undefined;
    /**
     * When the last check of all its waiting rows began, usually at the start or at a resume. A
     * pause clears it. Each row is also judged at its turn.
     */
    audience_checked_at?: string | null | undefined;
    /**
     * `checked`, `growing` or `fixed`: how it follows its audience, its exclusions and the values
     * of its contacts.
     */
    audience_mode?: AudienceMode | null | undefined;
    /**
     * Your own rules for pausing the campaign.
     */
    auto_pause?: AutoPause | null | undefined;
    /**
     * Set while Zajil copies its rows, and if that has failed.
     */
    copy?: BatchCopy | null | undefined;
    /**
     * Country of phone numbers without a country code.
     */
    country?: string | null | undefined;
    /**
     * Time at which the campaign was created.
     */
    created_at: string;
    /**
     * How `only` reads a date such as 03/04/2027.
     */
    date_order?: DateOrder | null | undefined;
    /**
     * Target completion time.
     */
    deadline?: string | null | undefined;
    /**
     * What happens to rows whose recipient has an earlier row: `skip` or `keep`.
     */
    duplicates: Duplicates;
    /**
     * Time at which unsent rows expire.
     */
    end_at?: string | null | undefined;
    /**
     * Time at which the campaign was finished or cancelled.
     */
    ended_at?: string | null | undefined;
    /**
     * People whose rows are skipped.
     */
    exclude?: Exclusion | null | undefined;
    /**
     * Id of the campaign.
     */
    id: number;
    /**
     * Whether its rows are not all copied. The campaign then cannot be started or sealed.
     */
    incomplete?: boolean | undefined;
    /**
     * The audience that is not wholly copied.
     */
    incomplete_audience?: Exclusion | null | undefined;
    /**
     * The numbers that send the messages.
     */
    instances: Array<InstanceName>;
    /**
     * Language of amounts and dates in workbooks whose formats name none.
     */
    list_language?: string | null | undefined;
    /**
     * The campaign does not start if it would send to more people than this.
     */
    max_people?: number | null | undefined;
    /**
     * Name of the campaign.
     */
    name: string;
    /**
     * Earliest start of a retry, if WhatsApp asks for a wait.
     */
    not_before?: string | null | undefined;
    /**
     * What happens when the outcome of a send is unknown: `unknown` stops, `resend` sends again
     * and may duplicate.
     */
    on_ambiguous: OnAmbiguous;
    /**
     * The rows that it takes, as conditions such as `City=Jeddah`.
     */
    only?: Array<string> | undefined;
    /**
     * Where the campaign stands within its state, such as `copying` or `scheduled` for a draft.
     */
    phase?: BatchPhase | null | undefined;
    /**
     * Why the campaign waits in this phase. Absent while it is sending, and after its end.
     */
    phase_cause?: ErrorCause | null | undefined;
    /**
     * With `retry_declined`: set from the end of the campaign until the retry is created. Outside
     * of lists, a first campaign also shows the plans of its retries here.
     */
    planned_retry?: PlannedRetry | null | undefined;
    /**
     * Highest rate of all its numbers together.
     */
    rate?: Rate | null | undefined;
    /**
     * Column of the lists that contains the phone numbers, if the campaign names one.
     */
    recipient_column?: string | null | undefined;
    /**
     * Id of the campaign that has taken its place, with another text, audience or exclusion.
     */
    replaced_by?: number | null | undefined;
    /**
     * Whether it retries the rows that Meta declines by itself.
     */
    retry_declined?: boolean | undefined;
    /**
     * Id of the campaign whose rows this one sends again.
     */
    retry_of?: number | null | undefined;
    /**
     * The automatic retry that has begun and not ended. Only a first campaign shows it, and not in
     * lists. A cancel of that campaign cancels the retry.
     */
    running_retry_id?: number | null | undefined;
    /**
     * Whether the campaign accepts no more rows.
     */
    sealed: boolean;
    /**
     * Local times at which rows are sent.
     */
    sending_hours?: SendingHours | null | undefined;
    /**
     * Time at which the campaign starts automatically.
     */
    start_at?: string | null | undefined;
    /**
     * Why its last start was refused, or why it cannot be started: `too_many_people`,
     * `template_edited_since`, `template_variables_edited`, `batch_incomplete`, `batch_replaced`,
     * `group_deleted` or `replacement_unfinished`.
     */
    start_refusal?: ErrorCause | null | undefined;
    /**
     * Time at which the campaign was started.
     */
    started_at?: string | null | undefined;
    /**
     * `draft`, `running`, `paused`, `finished` or `cancelled`.
     */
    state: BatchState;
    /**
     * Time to live of each message in seconds.
     */
    ttl: number;
    /**
     * After a restore: why the campaign can neither send nor be retried, and what to do.
     */
    unconfirmed?: string | null | undefined;
    /**
     * `unconfirmed` with its code.
     */
    unconfirmed_cause?: ErrorCause | null | undefined;
    /**
     * Number of messages with each status.
     */
    by_status: { [key: string]: number; };
    /**
     * What Meta charges for the rows that are delivered so far, if anything.
     */
    cost?: Cost | null | undefined;
    /**
     * Whether all its numbers are simulated, so that it reaches nobody.
     */
    is_simulated?: boolean | undefined;
    /**
     * With `as_campaigns`: a retry that has not ended. `pause` is then that of the retry.
     */
    open_retry?: Batch | null | undefined;
    /**
     * Rows whose recipient then opted out.
     */
    opt_outs?: number | undefined;
    /**
     * Why the campaign is paused.
     */
    pause?: BatchPause | null | undefined;
    /**
     * Rows whose recipient wrote back or tapped a button.
     */
    replies?: number | undefined;
    /**
     * How many of the `failed` messages were left out on purpose. Subtract them to get the real
     * failures.
     */
    skipped?: number | undefined;
}


/**
 * A page of campaigns with their progress.
 * @export
 * @interface CountedBatches
 */
export interface CountedBatches {
    /**
     * The campaigns, newest first.
     */
    data: Array<CountedBatch>;
    /**
     * Pass this as `cursor` to get the next page.
     */
    next_cursor?: string | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface CountedBatchesResponse
 */
export interface CountedBatchesResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: CountedBatches;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The API key of the request.
 * @export
 * @interface CurrentKey
 */
export interface CurrentKey {
    /**
     * Id of the key.
     */
    id: number;
    /**
     * Name of the key.
     */
    name: string;
    /**
     * What the key may do.
     */
    permissions: Array<Permission>;
    /**
     * Quota of the key.
     */
    rate_limit: CurrentQuota;
}
/**
 * Quota of the API key in the current hour.
 * @export
 * @interface CurrentQuota
 */
export interface CurrentQuota {
    /**
     * Requests per hour.
     */
    limit: number;
    /**
     * Requests left in this hour.
     */
    remaining: number;
    /**
     * End of the hour, in Unix seconds.
     */
    reset: number;
}

/**
 * 
 * @export
 */
export const DateOrder = {
    DayFirst: 'day_first',
    MonthFirst: 'month_first',
} as const;
export type DateOrder = typeof DateOrder[keyof typeof DateOrder];

/**
 * The declaration that a quick reply opts a person out.
 * @export
 * @interface DeclaredStopButton
 */
export interface DeclaredStopButton {
    /**
     * Label of the quick reply.
     */
    label: string;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * What a tap stops: `marketing` or `all` messages.
     */
    scope: OptOutScope;
}


/**
 * A successful response.
 * @export
 * @interface DeclaredStopButtonListResponse
 */
export interface DeclaredStopButtonListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<DeclaredStopButton>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface DeclaredStopButtonResponse
 */
export interface DeclaredStopButtonResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: DeclaredStopButton;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * What is still known of a deleted number.
 * @export
 * @interface DeletedInstance
 */
export interface DeletedInstance {
    /**
     * Its channel: `cloud`, `web` or `simulator`.
     */
    transport: string;
}
/**
 * An attempt to post an event.
 * @export
 * @interface DeliveryAttempt
 */
export interface DeliveryAttempt {
    /**
     * Whether the URL accepted the event.
     */
    accepted?: boolean | undefined;
    /**
     * `error` with its code.
     */
    cause?: ErrorCause | null | undefined;
    /**
     * Time until the response, in milliseconds.
     */
    duration_ms: number;
    /**
     * Why there was no response.
     */
    error?: string | null | undefined;
    /**
     * Beginning of the response. The log of deliveries has it for failures only.
     */
    response?: string | null | undefined;
    /**
     * HTTP status. `null` if there was no response.
     */
    status?: number | null | undefined;
    /**
     * End of the attempt.
     */
    at: string;
}
/**
 * Nothing leaves, nothing comes back, or nearly everything fails.
 * @export
 * @interface DeliveryFault
 */
export interface DeliveryFault {
    /**
     * Stable code of the cause.
     */
    cause: FaultCause;
    /**
     * The cause as a sentence for people.
     */
    message: string;
    /**
     * What you can do.
     */
    remedy: string;
    /**
     * When the fault began.
     */
    since: string;
}



/**
 * 
 * @export
 */
export const DeliveryResult = {
    Delivered: 'delivered',
    Failed: 'failed',
    GivenUp: 'given_up',
    Gone: 'gone',
} as const;
export type DeliveryResult = typeof DeliveryResult[keyof typeof DeliveryResult];


/**
 * 
 * @export
 */
export const Direction = {
    Outbound: 'outbound',
    Inbound: 'inbound',
} as const;
export type Direction = typeof Direction[keyof typeof Direction];


/**
 * 
 * @export
 */
export const DisabledReason = {
    Requested: 'requested',
    Gone: 'gone',
    Failing: 'failing',
} as const;
export type DisabledReason = typeof DisabledReason[keyof typeof DisabledReason];

/**
 * A person whose reply does not ask to stop.
 * @export
 * @interface DismissedOptOut
 */
export interface DismissedOptOut {
    /**
     * Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * Phone number or user id.
     */
    phone_number: string;
}
/**
 * A successful response without data.
 * @export
 * @interface Done
 */
export interface Done {
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
}
/**
 * An opt-out whose reply may have meant something else.
 * @export
 * @interface DoubtfulOptOut
 */
export interface DoubtfulOptOut {
    /**
     * Id of the inbound message. `null` if you may not use its number.
     */
    message_id?: number | null | undefined;
    /**
     * Phone number or user id.
     */
    phone_number: string;
    /**
     * What the reply has stopped: `all` messages or `marketing` only.
     */
    scope: OptOutScope;
    /**
     * What the person wrote. `null` like `message_id`.
     */
    text?: string | null | undefined;
    /**
     * Time of the reply.
     */
    written_at: string;
}


/**
 * A page of ambiguous opt-outs.
 * @export
 * @interface DoubtfulOptOuts
 */
export interface DoubtfulOptOuts {
    /**
     * Entries of this page.
     */
    data: Array<DoubtfulOptOut>;
    /**
     * Pass this as `cursor` to get the next page. `null` on the last page.
     */
    next_cursor?: string | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface DoubtfulOptOutsResponse
 */
export interface DoubtfulOptOutsResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: DoubtfulOptOuts;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const Duplicates = {
    Skip: 'skip',
    Keep: 'keep',
} as const;
export type Duplicates = typeof Duplicates[keyof typeof Duplicates];

/**
 * Rows of an earlier campaign.
 * @export
 * @interface EarlierRows
 */
export interface EarlierRows {
    /**
     * Whether unsent rows are taken even if another attempt has sent them, or is going to.
     * In a reminder: whether people get the message even if another reminder of the campaign
     * has sent it to them in the last 24 hours.
     * In an exclusion: whether everybody who is not excluded gets the same message again.
     * Some people then get both messages. Default: false.
     */
    again?: boolean | null | undefined;
    /**
     * Id of the campaign.
     */
    batch_id: number;
    /**
     * With `tapped`: the label of the button that was tapped first. With `last_tapped`: of the
     * one that was tapped last. Default: any button.
     */
    button?: string | null | undefined;
    /**
     * `all`, `delivered`, `read`, `not_read`, `replied`, `tapped`, `last_tapped`, `clicked`,
     * `converted`, `cancelled`, `failed` or `expired`. With one of the last three, the new
     * campaign is another attempt of the earlier one.
     */
    outcome: RowOutcome;
    /**
     * Whether each row has the best outcome among all attempts of the campaign. Default: true,
     * unless `again` is set, the campaign is itself a later attempt, or the outcome is `all`,
     * `cancelled`, `failed` or `expired`.
     */
    with_attempts?: boolean | null | undefined;
}


/**
 * The new content of a template.
 * @export
 * @interface EditChannelTemplate
 */
export interface EditChannelTemplate {
    /**
     * Another category, for a template that is rejected or paused.
     */
    category?: TemplateCategory | null | undefined;
    /**
     * All parts, as for a new template. They replace the present ones. Required, unless the
     * edit changes only `message_send_ttl_seconds` or `optimization_spec`.
     */
    components?: Array<object> | null | undefined;
    /**
     * An example of each variable, as for a new template.
     */
    examples?: { [key: string]: string; } | null | undefined;
    /**
     * Id or name of a number of the business account.
     */
    instance: string;
    /**
     * Language of the template. May be left out if the template has only one.
     */
    language?: string | null | undefined;
    /**
     * Seconds for which Meta tries to deliver a message: 30 to 900 for authentication, 30 to
     * 43,200 for utility (for both, -1 means 30 days), 43,200 to 2,592,000 for marketing.
     */
    message_send_ttl_seconds?: number | null | undefined;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * The maximum price of a marketing template, in Meta's format: `bid_amount` for 1,000
     * deliveries, in the smallest unit of the currency, and `bid_strategy`. Up to 32 KiB.
     */
    optimization_spec?: object | null | undefined;
    /**
     * Up to 20 quick replies of `components` that opt out. Earlier declarations stay.
     */
    stop_buttons?: Array<StopButtonChoice> | null | undefined;
}


/**
 * Refused rows whose first error has the same code and field.
 * @export
 * @interface EqualRefusals
 */
export interface EqualRefusals {
    /**
     * The cause under which the rows are counted. The first row may have further ones.
     */
    cause?: ErrorCause | null | undefined;
    /**
     * The first of them.
     */
    first: RefusedRow;
    /**
     * Number of the rows with this error.
     */
    rows: number;
}
/**
 * What an erasure has removed.
 * @export
 * @interface Erasure
 */
export interface Erasure {
    /**
     * Those of them that were waiting.
     */
    cancelled: number;
    /**
     * Contacts with their phone number.
     */
    contacts: number;
    /**
     * Everything up to this time is erased.
     * If a node's clock was ahead, this time is in the future. Until then, new data other than
     * messages, such as a contact, is treated as erased.
     */
    erased_at: string;
    /**
     * Messages from the person.
     */
    inbound: number;
    /**
     * With status 202: the numbers and nodes that have not confirmed the erasure yet, and the
     * steps that have failed, such as `contacts`. With `contacts`, the contact stays until a node
     * has taken over the account.
     */
    missing: Array<string>;
    /**
     * Whether an opt-out is in force. Without one, new messages reach the person.
     */
    opted_out: boolean;
    /**
     * Messages to the person.
     */
    outbound: number;
}
/**
 * A successful response.
 * @export
 * @interface ErasureResponse
 */
export interface ErasureResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Erasure;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Why something was refused, for programs that have their own words.
 * @export
 * @interface ErrorCause
 */
export interface ErrorCause {
    /**
     * Stable code, such as `too_long`. `other` if the cause has no code of its own yet.
     */
    code: string;
    /**
     * Path of the field, if the cause has one.
     */
    field?: string | null | undefined;
    /**
     * The cause as a sentence for people.
     */
    message: string;
    /**
     * What the cause is about, such as `max` or `column`.
     */
    values: { [key: string]: string; };
}

/**
 * 
 * @export
 */
export const ErrorCode = {
    IdempotencyInFlight: 'idempotency_in_flight',
    IdempotencyMismatch: 'idempotency_mismatch',
    InstanceUnavailable: 'instance_unavailable',
    Internal: 'internal',
    InvalidCredentials: 'invalid_credentials',
    InvalidKey: 'invalid_key',
    InvalidSignature: 'invalid_signature',
    IpNotAllowed: 'ip_not_allowed',
    Malformed: 'malformed',
    MethodNotAllowed: 'method_not_allowed',
    MissingPermission: 'missing_permission',
    NoOpenWindow: 'no_open_window',
    NotFound: 'not_found',
    OutcomeUnknown: 'outcome_unknown',
    RateLimited: 'rate_limited',
    RecipientSuppressed: 'recipient_suppressed',
    RequestTimeout: 'request_timeout',
    RowGap: 'row_gap',
    TooLarge: 'too_large',
    Unavailable: 'unavailable',
    UnsupportedByChannel: 'unsupported_by_channel',
    UnsupportedMediaType: 'unsupported_media_type',
    Validation: 'validation',
    WrongState: 'wrong_state',
} as const;
export type ErrorCode = typeof ErrorCode[keyof typeof ErrorCode];


/**
 * 
 * @export
 */
export const EventType = {
    MessageSent: 'message.sent',
    MessageDelivered: 'message.delivered',
    MessageRead: 'message.read',
    MessageFailed: 'message.failed',
    MessageExpired: 'message.expired',
    MessageCancelled: 'message.cancelled',
    MessageSuppressed: 'message.suppressed',
    MessageUnknown: 'message.unknown',
    MessageReceived: 'message.received',
    InstanceConnected: 'instance.connected',
    InstanceDisconnected: 'instance.disconnected',
    InstanceRestricted: 'instance.restricted',
    InstanceWarned: 'instance.warned',
    BatchStarted: 'batch.started',
    BatchProgress: 'batch.progress',
    BatchFinished: 'batch.finished',
    RecipientOptedOut: 'recipient.opted_out',
    RecipientPossiblyOptedOut: 'recipient.possibly_opted_out',
    EndpointTest: 'endpoint.test',
    EndpointDisabled: 'endpoint.disabled',
    EndpointGap: 'endpoint.gap',
    TemplateChanged: 'template.changed',
    RecipientOptOutLifted: 'recipient.opt_out_lifted',
    BatchNotStarted: 'batch.not_started',
} as const;
export type EventType = typeof EventType[keyof typeof EventType];

/**
 * Rows of an earlier campaign in such an audience.
 * @export
 * @interface ExcludedRows
 */
export interface ExcludedRows {
    /**
     * Whether people get the message even if another attempt or reminder sends it to them.
     */
    again?: boolean | undefined;
    /**
     * Id of the campaign.
     */
    batch_id: number;
    /**
     * With `tapped` or `last_tapped`: the label of the button.
     */
    button?: string | null | undefined;
    /**
     * Which of its rows.
     */
    outcome: RowOutcome;
    /**
     * Whether each row has the best outcome among all attempts of the campaign.
     */
    with_attempts?: boolean | undefined;
}


/**
 * The people whom a campaign takes, skips, or has not wholly copied.
 * @export
 * @interface Exclusion
 */
export interface Exclusion {
    /**
     * Whether the audience has every contact of the account.
     */
    all_contacts?: boolean | undefined;
    /**
     * Rows of earlier campaigns.
     */
    batches: Array<ExcludedRows>;
    /**
     * Ids of groups of contacts.
     */
    group_ids: Array<number>;
}
/**
 * Rows that have failed with one reason and error code.
 * @export
 * @interface FailedRows
 */
export interface FailedRows {
    /**
     * Error code of the channel, if it gave one.
     */
    channel_code?: number | null | undefined;
    /**
     * Number of rows.
     */
    count: number;
    /**
     * The channel's own explanation for one of the rows.
     */
    detail?: string | null | undefined;
    /**
     * The reason as a sentence for people.
     */
    message: string;
    /**
     * Stable code of the reason.
     */
    reason: FailureReason;
    /**
     * What you can do.
     */
    remedy: string;
    /**
     * Seconds for which WhatsApp asks you to wait between such a failure and its retry.
     */
    retry_wait_seconds?: number | null | undefined;
    /**
     * Whether a retry without `reasons` takes such rows.
     */
    retryable: boolean;
    /**
     * Whether a retry takes such rows only if `reasons` names them.
     */
    retryable_on_request?: boolean | undefined;
    /**
     * The id of that row's request, which the channel's support asks for.
     */
    trace_id?: string | null | undefined;
}


/**
 * An error response.
 * @export
 * @interface Failure
 */
export interface Failure {
    /**
     * The causes with codes, at most 50. `validation` and `wrong_state` always have them.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * Stable code of the error, for programs.
     */
    error_code: ErrorCode;
    /**
     * Error messages by the path of the field.
     */
    errors?: { [key: string]: Array<string>; } | null | undefined;
    /**
     * Number of the row at which an upload must continue, after `row_gap`.
     */
    expected_row?: number | null | undefined;
    /**
     * Error as a sentence for people.
     */
    message: string;
    /**
     * Always `false`.
     */
    success: boolean;
}



/**
 * 
 * @export
 */
export const FailureReason = {
    Throttled: 'throttled',
    Temporary: 'temporary',
    NoSuchRecipient: 'no_such_recipient',
    InvalidContent: 'invalid_content',
    NotAllowed: 'not_allowed',
    Session: 'session',
    AttemptsExhausted: 'attempts_exhausted',
    Poison: 'poison',
    NoOpenWindow: 'no_open_window',
    TemplateUnavailable: 'template_unavailable',
    Restricted: 'restricted',
    InvalidToken: 'invalid_token',
    MissingPermission: 'missing_permission',
    PaymentRequired: 'payment_required',
    Dropped: 'dropped',
    MarketingCap: 'marketing_cap',
    AlreadySent: 'already_sent',
    ContactDeleted: 'contact_deleted',
    LeftGroup: 'left_group',
    Excluded: 'excluded',
    OutcomeChanged: 'outcome_changed',
    TemplateEdited: 'template_edited',
    NoConsent: 'no_consent',
    NotInFilter: 'not_in_filter',
    InvalidValues: 'invalid_values',
    NewerMarketing: 'newer_marketing',
    RecipientMoved: 'recipient_moved',
} as const;
export type FailureReason = typeof FailureReason[keyof typeof FailureReason];

/**
 * A value of the language column that chooses no translation.
 * @export
 * @interface FallbackValue
 */
export interface FallbackValue {
    /**
     * Number of messages.
     */
    rows: number;
    /**
     * The value. Empty for rows that have none.
     */
    value: string;
}

/**
 * 
 * @export
 */
export const FaultCause = {
    Outage: 'outage',
    TemplateHeld: 'template_held',
    CallbacksStopped: 'callbacks_stopped',
    NoCallbacks: 'no_callbacks',
    Failing: 'failing',
} as const;
export type FaultCause = typeof FaultCause[keyof typeof FaultCause];


/**
 * 
 * @export
 */
export const FileStatus = {
    Available: 'available',
    Pending: 'pending',
    Gone: 'gone',
} as const;
export type FileStatus = typeof FileStatus[keyof typeof FileStatus];

/**
 * People to whom the number, or its business at Meta, has written first in the last 24 hours.
 * @export
 * @interface FirstContacts
 */
export interface FirstContacts {
    /**
     * The budget of a linked phone, or Meta's daily limit for all numbers of the business.
     */
    limit: number;
    /**
     * WhatsApp's own quota for a linked phone. `null` means unknown, not unlimited.
     */
    quota?: ChatQuota | null | undefined;
    /**
     * What you can do while first contacts wait.
     */
    remedy?: string | null | undefined;
    /**
     * Time at which the first of them stops counting.
     */
    resets_at?: string | null | undefined;
    /**
     * People who count now.
     */
    used: number;
}
/**
 * What a phone gives the number after a pairing.
 * @export
 * @interface FirstSync
 */
export interface FirstSync {
    /**
     * Its recent chats. `unknown` if its pairing did not record them.
     */
    history: FirstSyncState;
    /**
     * What you can do while something is missing.
     */
    remedy?: string | null | undefined;
    /**
     * The settings of the phone. Without them, WhatsApp may refuse first contacts.
     */
    settings: FirstSyncState;
}



/**
 * 
 * @export
 */
export const FirstSyncState = {
    Waiting: 'waiting',
    Failing: 'failing',
    Done: 'done',
    Lost: 'lost',
    Unknown: 'unknown',
} as const;
export type FirstSyncState = typeof FirstSyncState[keyof typeof FirstSyncState];

/**
 * A WhatsApp group.
 * @export
 * @interface Group
 */
export interface Group {
    /**
     * `false` if only admins may write, and the number is none.
     */
    can_send: boolean;
    /**
     * Id of the group, for `recipient`.
     */
    id: string;
    /**
     * Name of the group.
     */
    name: string;
    /**
     * The members. A list of groups leaves them out.
     */
    participants?: Array<Participant> | undefined;
    /**
     * Number of members.
     */
    size: number;
}
/**
 * A successful response.
 * @export
 * @interface GroupListResponse
 */
export interface GroupListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<Group>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface GroupResponse
 */
export interface GroupResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Group;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const HiddenRows = {
    Skip: 'skip',
    Include: 'include',
} as const;
export type HiddenRows = typeof HiddenRows[keyof typeof HiddenRows];

/**
 * A restriction: messages that the channel does not accept for a while.
 * @export
 * @interface Hold
 */
export interface Hold {
    /**
     * Error code of the channel. 0 if no refused message caused the restriction.
     */
    channel_code: number;
    /**
     * The channel's own explanation.
     */
    detail?: string | null | undefined;
    /**
     * True if somebody has to act and Meta has announced no end, so that `until` only moves on.
     */
    is_open_ended?: boolean | undefined;
    /**
     * Stable code of the reason.
     */
    reason: FailureReason;
    /**
     * Which messages are affected: `account`, `instance`, `template`, `first_contacts` or
     * `marketing`.
     */
    scope: HoldScope;
    /**
     * Name and language of the template, if `scope` is `template`.
     */
    template?: string | null | undefined;
    /**
     * The id of the refused request, which the channel's support asks for.
     */
    trace_id?: string | null | undefined;
    /**
     * Time at which the hold ends, unless Zajil extends it because its cause may remain.
     */
    until: string;
}



/**
 * 
 * @export
 */
export const HoldScope = {
    Account: 'account',
    Instance: 'instance',
    Recipient: 'recipient',
    Template: 'template',
    FirstContacts: 'first_contacts',
    Marketing: 'marketing',
} as const;
export type HoldScope = typeof HoldScope[keyof typeof HoldScope];

/**
 * Result of an import.
 * @export
 * @interface Imported
 */
export interface Imported {
    /**
     * Rows that added an entry.
     */
    added: number;
    /**
     * Columns that were read as consent.
     */
    consent_columns?: Array<string> | undefined;
    /**
     * Only in an import of contacts.
     */
    contacts?: ImportedContacts | null | undefined;
    /**
     * Rows whose entry existed already.
     */
    existing: number;
    /**
     * The first refused rows, at most 100.
     */
    first_refusals: Array<RefusedRow>;
    /**
     * Hidden or filtered rows that were left out. They are not among `rows`.
     */
    hidden?: number | undefined;
    /**
     * Columns for which the import has no use, at most 200.
     */
    ignored_columns?: Array<string> | undefined;
    /**
     * Rows that `only` or a column of consent left out: contacts without consent, or opt-outs with
     * it.
     */
    left_out?: number | undefined;
    /**
     * With status 202: the numbers and nodes that have not confirmed the import yet.
     */
    missing?: Array<string> | undefined;
    /**
     * Rows that were refused because of errors.
     */
    refused: number;
    /**
     * Rows of the list.
     */
    rows: number;
}
/**
 * What an import of contacts did about groups, names, columns and consent.
 * @export
 * @interface ImportedContacts
 */
export interface ImportedContacts {
    /**
     * People whose yes lifts the no of an earlier import.
     */
    agreed_again?: number | undefined;
    /**
     * The columns that are or may be about consent. You can decide with `consent` or `only`.
     */
    answer_columns?: Array<AnswerColumn> | undefined;
    /**
     * Only in a preview: the people of the list who can get marketing after the import, by all
     * their answers, statuses and opt-outs.
     */
    can_get_marketing?: number | null | undefined;
    /**
     * The columns in which stored values are lost, or in which the rows of one person differ.
     */
    changed_columns?: Array<ChangedColumn> | undefined;
    /**
     * The columns of the list that contacts keep beside `name` and `label`, at most 200.
     */
    columns?: Array<string> | undefined;
    /**
     * Rows that say no to WhatsApp or to marketing in general, which opts their people out of
     * marketing.
     */
    declined?: number | undefined;
    /**
     * Rows that say no to SMS or email, and whose contacts get no marketing because of that.
     */
    declined_other_channel?: number | undefined;
    /**
     * The first of those columns.
     */
    dropped_columns?: Array<string> | undefined;
    /**
     * Columns in which a cell is not stored, because it has an error such as `#N/A`.
     */
    faulty_columns?: Array<string> | undefined;
    /**
     * The phone number of the first person whose rows differ.
     */
    first_differing?: string | null | undefined;
    /**
     * Rows that put an existing contact into a group.
     */
    joined: number;
    /**
     * Rows that empty a cell with a stop mark, such as `Blocked`. The mark stays in force.
     */
    kept_marks?: number | undefined;
    /**
     * People who had agreed, but not to WhatsApp, and whose marketing stops because the list says
     * that they were never asked another question.
     */
    lost_yes?: number | undefined;
    /**
     * Rows whose contact belongs to a person who has left that phone number. Only their noes count.
     */
    moved: number;
    /**
     * Rows whose contact cannot be in a further group.
     */
    not_joined: number;
    /**
     * Rows that would have changed a name with `update_names`.
     */
    not_renamed: number;
    /**
     * The columns of the list about which you can decide with `no_means`.
     */
    opt_in_columns?: Array<OptInColumn> | undefined;
    /**
     * Rows that name another group than the parameter `group_id`, and follow their own.
     */
    other_group: number;
    /**
     * Rows that are imported without some columns, because those exceed a limit.
     */
    over_limit?: number | undefined;
    /**
     * The columns whose no overrules a stored yes, or whose yes lifts a stored no.
     */
    overruling_columns?: Array<OverrulingColumn> | undefined;
    /**
     * Rows that changed the name of an existing contact.
     */
    renamed: number;
    /**
     * Imported rows with a no that counts.
     */
    said_no?: number | undefined;
    /**
     * The other imported rows.
     */
    said_nothing?: number | undefined;
    /**
     * Imported rows that say yes, and have no other answer against it.
     */
    said_yes?: number | undefined;
    /**
     * Rows that say yes, but whose contacts still get no marketing because of another answer.
     */
    still_declined?: number | undefined;
    /**
     * People whose stored no is removed, because a no in its column means "never asked".
     */
    taken_back?: number | undefined;
    /**
     * Rows with an unclear answer, or with one that means "never asked". A new contact then gets
     * no marketing. An existing one is affected only by "never asked".
     */
    unclear?: number | undefined;
    /**
     * People who keep such a no, because it or their earlier yes was stored without its column. Give this count as
     * the parameter `unrecorded_noes` to remove it.
     */
    unrecorded_noes?: number | undefined;
    /**
     * The people to whom that parameter has applied.
     */
    unrecorded_taken_back?: number | undefined;
    /**
     * Rows that changed the label or other columns of an existing contact.
     */
    updated?: number | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ImportedResponse
 */
export interface ImportedResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Imported;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A message that a person wrote to a number.
 * @export
 * @interface Inbound
 */
export interface Inbound {
    /**
     * Id of the campaign for which this message counts as a reply.
     */
    batch_id?: number | null | undefined;
    /**
     * The message as the channel reported it. `null` if it is larger than 32 KiB. A linked phone
     * has only `order` and `referral` here.
     */
    channel_object?: object | null | undefined;
    /**
     * Text, caption, emoji or label.
     */
    content?: string | null | undefined;
    /**
     * `true` if your business wrote the message without Zajil, for example in the WhatsApp
     * Business app. `sender` is then the person who got it. Lists and events have no echoes.
     */
    echo?: boolean | undefined;
    /**
     * The group in which the person wrote.
     */
    group_id?: string | null | undefined;
    /**
     * Id of the message.
     */
    id: number;
    /**
     * The number that received the message.
     */
    instance: InstanceName;
    /**
     * File that came with the message.
     */
    media?: InboundFile | null | undefined;
    /**
     * Key of the message, for `reply_to` and for reactions.
     */
    message_key: MessageKey;
    /**
     * Type as the channel names it, such as `text`, `image` or `button`. A linked phone also has
     * `call`, `unavailable` and `undecryptable`. The content of the last two, and of `unsupported`,
     * may follow in another message with the same `message_key`.
     */
    message_type: string;
    /**
     * The choices of a `poll_vote`. Empty if the person has withdrawn their vote.
     */
    options?: Array<string> | null | undefined;
    /**
     * The catalogue and the items of an order, as in `channel_object`.
     */
    order?: object | null | undefined;
    /**
     * Time at which the message was received.
     */
    received_at: string;
    /**
     * The advertisement or post that led the person to write, as in `channel_object`.
     */
    referral?: object | null | undefined;
    /**
     * The product that the person asks about, as in `channel_object`.
     */
    referred_product?: object | null | undefined;
    /**
     * Id of your message that this one replies to, or of the poll of a `poll_vote`.
     */
    reply_to?: number | null | undefined;
    /**
     * Button or list row that the person chose.
     */
    selected?: InboundChoice | null | undefined;
    /**
     * The person who wrote the message.
     */
    sender: InboundSender;
    /**
     * `true` if another app or Meta's agent answers in this conversation. Do not answer such a
     * message: Meta would refuse that, or take the conversation from its owner.
     */
    standby?: boolean | undefined;
    /**
     * Id of the inbound message that an `edit`, a `delete` or a `revoke` changes.
     */
    target?: number | null | undefined;
    /**
     * Time at which the person sent the message, in whole seconds. After an outage, messages
     * arrive late and in another order.
     */
    written_at?: string | undefined;
}
/**
 * A button or list row that a person chose.
 * @export
 * @interface InboundChoice
 */
export interface InboundChoice {
    /**
     * The `id` or `rowId` with which you sent it.
     */
    id: string;
    /**
     * Label of the button or row.
     */
    title: string;
}
/**
 * A file that a person sent.
 * @export
 * @interface InboundFile
 */
export interface InboundFile {
    /**
     * Name of the file, if it is a document.
     */
    filename?: string | null | undefined;
    /**
     * Id of the file, if it is available.
     */
    id?: number | null | undefined;
    /**
     * Media type of the file, such as `image/jpeg`.
     */
    mime_type: string;
    /**
     * Size in bytes.
     */
    size?: number | null | undefined;
    /**
     * `available`, `pending` while Zajil still downloads the file, or `gone` if that failed or the
     * file was deleted.
     */
    status: FileStatus;
    /**
     * Address of the content. It needs the same authentication as this request.
     */
    url?: string | null | undefined;
}


/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface InboundPage
 */
export interface InboundPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Inbound>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface InboundPageResponse
 */
export interface InboundPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: InboundPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface InboundResponse
 */
export interface InboundResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Inbound;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Sender of a message. People can hide their phone number.
 * @export
 * @interface InboundSender
 */
export interface InboundSender {
    /**
     * Name that the person gave themselves.
     */
    name?: string | null | undefined;
    /**
     * Phone number in E.164 format, unless the person hides it.
     */
    phone_number?: string | null | undefined;
    /**
     * User id at WhatsApp, if known.
     */
    user_id?: string | null | undefined;
}
/**
 * A number in a list.
 * @export
 * @interface Instance
 */
export interface Instance {
    /**
     * `open`, `connecting` or `close`.
     */
    connection_status: ConnectionStatus;
    /**
     * Time at which the number was created.
     */
    created_at: string;
    /**
     * The restriction, if `waiting_for` is one.
     */
    hold?: Hold | null | undefined;
    /**
     * Id of the number.
     */
    id: number;
    /**
     * Name of the number.
     */
    instance_name: string;
    /**
     * Phone number in E.164 format, once it is known.
     */
    phone_number?: string | null | undefined;
    /**
     * What stops messages: the `pause_cause`, `paused`, `suspended`, the `reason` of a closed
     * connection and of each hold, the `cause` of each fault, and `callback_repeats`.
     */
    problems?: Array<string> | undefined;
    /**
     * What keeps all or some messages back: one of the `problems`, or the `cause` of a wait.
     */
    waiting_for?: string | null | undefined;
    /**
     * Each `kind` among the `channel_warnings` of the number.
     */
    warning_kinds?: Array<string> | undefined;
}


/**
 * A number with its settings and current state.
 * @export
 * @interface InstanceDetail
 */
export interface InstanceDetail {
    /**
     * The ban of a linked phone.
     */
    ban?: Ban | null | undefined;
    /**
     * Warnings of the last 7 days and about the setup, newest first.
     * `null` if they cannot be read now.
     */
    channel_warnings?: Array<ChannelWarning> | null | undefined;
    /**
     * `open`, `connecting` or `close`.
     */
    connection_status: ConnectionStatus;
    /**
     * Time at which the number was created.
     */
    created_at: string;
    /**
     * Number of messages without a final status, by priority.
     */
    depth: QueueDepth;
    /**
     * Faults in the delivery of the number.
     */
    faults?: Array<DeliveryFault> | undefined;
    /**
     * People to whom the number has written first, if there is a limit for them.
     */
    first_contacts?: FirstContacts | null | undefined;
    /**
     * The first sync of a linked phone, while it is connected or tries to connect.
     */
    first_sync?: FirstSync | null | undefined;
    /**
     * Whether nothing is sent because the account is suspended.
     */
    held: boolean;
    /**
     * Restrictions: messages that the channel does not accept for a while.
     */
    holds: Array<Hold>;
    /**
     * Id of the number.
     */
    id: number;
    /**
     * Messages that were passed to the channel, which has not confirmed or refused them yet.
     */
    in_flight: number;
    /**
     * Name of the number.
     */
    instance_name: string;
    /**
     * The wait of marketing for callbacks that the channel has to repeat, such as after an outage.
     */
    marketing_waiting?: Wait | null | undefined;
    /**
     * Number of people to whom the number may write first within a day, in the channel's own
     * words.
     */
    messaging_limit?: string | null | undefined;
    /**
     * With status 202: the numbers that have not confirmed the change yet.
     */
    missing?: Array<string> | undefined;
    /**
     * How fast the number may send.
     */
    pacing: Pacing;
    /**
     * Why Zajil has paused a linked phone after a pairing. `null` if a user has paused it.
     */
    pause_cause?: PauseCause | null | undefined;
    /**
     * Whether the number is paused and sends nothing.
     */
    paused: boolean;
    /**
     * Phone number in E.164 format, once it is known.
     */
    phone_number?: string | null | undefined;
    /**
     * Quality rating of the number, in the channel's own words.
     */
    quality?: string | null | undefined;
    /**
     * Whether messages are accepted while the number is logged out or banned.
     */
    queue_while_disconnected: boolean;
    /**
     * Messages per second that the number may send now.
     */
    rate_now: number;
    /**
     * Reason for a closed connection.
     */
    reason?: CloseReason | null | undefined;
    /**
     * End of the restriction, if the channel accepts no messages of the number at all.
     */
    restricted_until?: string | null | undefined;
    /**
     * Why the session of a linked phone is closed, or a warning about it, as a sentence for people.
     */
    session_detail?: string | null | undefined;
    /**
     * Channel of the number: `simulator`, `cloud` or `web`.
     */
    transport: string;
    /**
     * Settings of the channel. Those that are not set are `null`.
     */
    transport_settings: TransportSettings;
    /**
     * What keeps the number from sending any message.
     */
    waiting?: Wait | null | undefined;
    /**
     * URL to which the channel must send its events.
     */
    webhook_url?: string | null | undefined;
}


/**
 * A successful response.
 * @export
 * @interface InstanceDetailResponse
 */
export interface InstanceDetailResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: InstanceDetail;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface InstanceListResponse
 */
export interface InstanceListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<Instance>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Id and name of a number.
 * @export
 * @interface InstanceName
 */
export interface InstanceName {
    /**
     * Present in messages and totals if the number was deleted. Nothing can be sent through it,
     * and another number may have its name now.
     */
    deleted?: DeletedInstance | null | undefined;
    /**
     * Id of the number.
     */
    id: number;
    /**
     * Name of the number.
     */
    name: string;
}
/**
 * Counts of the messages of one number.
 * @export
 * @interface InstanceStats
 */
export interface InstanceStats {
    /**
     * Number of messages with each status.
     */
    by_status: { [key: string]: number; };
    /**
     * Messages of campaigns that have not started. They count as `pending`.
     */
    draft: number;
    /**
     * The number.
     */
    instance: InstanceName;
    /**
     * How many of the `failed` messages were left out on purpose. Subtract them to get the real
     * failures.
     */
    skipped?: number | undefined;
    /**
     * Number of all messages.
     */
    total: number;
}
/**
 * Connection of a number.
 * @export
 * @interface InstanceStatus
 */
export interface InstanceStatus {
    /**
     * `open`, `connecting` or `close`.
     */
    connection_status: ConnectionStatus;
    /**
     * Id of the number.
     */
    id: number;
    /**
     * Name of the number.
     */
    instance_name: string;
    /**
     * Phone number in E.164 format, once it is known.
     */
    phone_number?: string | null | undefined;
    /**
     * Reason for a closed connection.
     */
    reason?: CloseReason | null | undefined;
    /**
     * Start of the current `connection_status`.
     */
    since: string;
}


/**
 * A successful response.
 * @export
 * @interface InstanceStatusResponse
 */
export interface InstanceStatusResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: InstanceStatus;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * What the messages of a campaign in one language have achieved.
 * @export
 * @interface LanguageResults
 */
export interface LanguageResults {
    /**
     * Rows by the first button that their recipient tapped, with the labels of this language.
     */
    button_taps: Array<ButtonTaps>;
    /**
     * Number of messages with each status.
     */
    by_status: { [key: string]: number; };
    /**
     * The clicks and purchases that your site has reported.
     */
    conversions?: ConversionFigures | undefined;
    /**
     * Meta's code of the language, such as `ar` or `en_US`.
     */
    language: string;
    /**
     * The same rows by the last button that their recipient tapped.
     */
    last_button_taps: Array<ButtonTaps>;
    /**
     * Rows whose recipient then opted out.
     */
    opt_outs: number;
    /**
     * Rows whose recipient wrote back or tapped a button.
     */
    replies: number;
    /**
     * Number of messages.
     */
    rows: number;
    /**
     * How many of the `failed` messages were left out on purpose.
     */
    skipped: number;
}

/**
 * 
 * @export
 */
export const LeftOutReason = {
    Duplicate: 'duplicate',
    Excluded: 'excluded',
    NotInFilter: 'not_in_filter',
    NoConsent: 'no_consent',
    NeverAsked: 'never_asked',
    OptedOut: 'opted_out',
} as const;
export type LeftOutReason = typeof LeftOutReason[keyof typeof LeftOutReason];

/**
 * A row without errors that became no message.
 * @export
 * @interface LeftOutRow
 */
export interface LeftOutRow {
    /**
     * Line of the list on which the row begins, from 1.
     */
    line?: number | null | undefined;
    /**
     * Why the row was left out.
     */
    reason: LeftOutReason;
    /**
     * Phone number or user id. `null` if the row has no valid one.
     */
    recipient?: string | null | undefined;
}


/**
 * A person whose reply did not ask to stop.
 * @export
 * @interface LiftedOptOut
 */
export interface LiftedOptOut {
    /**
     * Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * Phone number or user id.
     */
    phone_number: string;
}

/**
 * 
 * @export
 */
export const ListFormat = {
    Csv: 'csv',
    Ndjson: 'ndjson',
    Json: 'json',
    Xlsx: 'xlsx',
    Xls: 'xls',
    Ods: 'ods',
    Audience: 'audience',
} as const;
export type ListFormat = typeof ListFormat[keyof typeof ListFormat];

/**
 * A row that the recipient can choose.
 * @export
 * @interface ListRow
 */
export interface ListRow {
    /**
     * Text below the title.
     */
    description?: string | null | undefined;
    /**
     * Returned when the recipient chooses the row. Unique in the list.
     */
    rowId: string;
    /**
     * Text of the row.
     */
    title: string;
}
/**
 * A group of rows with a title.
 * @export
 * @interface ListSection
 */
export interface ListSection {
    /**
     * Rows to choose from.
     */
    rows: Array<ListRow>;
    /**
     * Title above the rows.
     */
    title: string;
}
/**
 * All contacts that match a filter.
 * @export
 * @interface MatchingContacts
 */
export interface MatchingContacts {
    /**
     * Must be true if there is no filter, so that an empty one changes nobody by mistake.
     */
    all?: boolean | null | undefined;
    /**
     * The `next_cursor` of the previous step.
     */
    cursor?: string | null | undefined;
    /**
     * How `only` reads a date such as 03/04/2027.
     */
    date_order?: DateOrder | null | undefined;
    /**
     * Nothing is changed unless exactly so many contacts match. Required for a deletion.
     */
    expected?: number | null | undefined;
    /**
     * Only contacts in this group.
     */
    group_id?: number | null | undefined;
    /**
     * Only contacts whose columns meet these conditions, written like `only` of a campaign.
     */
    only?: Array<string> | null | undefined;
    /**
     * Only contacts with this text in their name, phone number or label.
     */
    search?: string | null | undefined;
}


/**
 * The API key of the request, and its user.
 * @export
 * @interface Me
 */
export interface Me {
    /**
     * The key.
     */
    api_key: CurrentKey;
    /**
     * The user to whom the key belongs.
     */
    user?: User | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface MeResponse
 */
export interface MeResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Me;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A stored file.
 * @export
 * @interface Media
 */
export interface Media {
    /**
     * Time at which the file was stored.
     */
    created_at: string;
    /**
     * The file is deleted after this time. Messages with the file extend it.
     */
    expires_at: string;
    /**
     * Name that recipients of a document see.
     */
    filename?: string | null | undefined;
    /**
     * Id of the file.
     */
    id: number;
    /**
     * Media type of the file, detected from its content.
     */
    mime_type: string;
    /**
     * SHA-256 of the content, in hexadecimal.
     */
    sha256: string;
    /**
     * Size in bytes.
     */
    size: number;
}
/**
 * A file for all messages of the request. Their text becomes its caption, or the file fills
 * the header of their template.
 * @export
 * @interface MediaChoice
 */
export interface MediaChoice {
    /**
     * Name that recipients of a document see. Default: the name of the file.
     */
    filename?: string | null | undefined;
    /**
     * URL of a file. Zajil downloads it before it responds.
     */
    link?: string | null | undefined;
    /**
     * Id of a stored file. Set either `media_id` or `link`.
     */
    media_id?: number | null | undefined;
    /**
     * How WhatsApp shows the file: `image`, `video`, `audio`, `document` or `sticker`.
     * Default: by the type of the file.
     */
    type?: MediaKind | null | undefined;
}



/**
 * 
 * @export
 */
export const MediaKind = {
    Image: 'image',
    Video: 'video',
    Audio: 'audio',
    Document: 'document',
    Sticker: 'sticker',
} as const;
export type MediaKind = typeof MediaKind[keyof typeof MediaKind];

/**
 * A successful response.
 * @export
 * @interface MediaResponse
 */
export interface MediaResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Media;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Result of adding contacts to a group, or of removing them.
 * @export
 * @interface MembersChanged
 */
export interface MembersChanged {
    /**
     * Contacts that joined or left the group.
     */
    changed: number;
    /**
     * The given ids and phone numbers that no contact has.
     */
    not_found: Array<string>;
    /**
     * Number of contacts that the group has now, like `size` of a group.
     */
    size?: number | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface MembersChangedResponse
 */
export interface MembersChangedResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: MembersChanged;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A message in a list.
 * @export
 * @interface Message
 */
export interface Message {
    /**
     * Campaign or bulk request to which the message belongs.
     */
    batch_id?: number | null | undefined;
    /**
     * Your reference for the message.
     */
    client_ref?: string | null | undefined;
    /**
     * Text of the message. For other types, the question, title or emoji.
     */
    content: string;
    /**
     * What Meta charges for the message. It is missing until the delivery, and for a free message.
     */
    cost?: MessageCost | null | undefined;
    /**
     * Time at which the message was accepted.
     */
    created_at: string;
    /**
     * Why the message has failed.
     */
    error?: MessageFailure | null | undefined;
    /**
     * Id of the message.
     */
    id: number;
    /**
     * The number that sends the message.
     */
    instance: InstanceName;
    /**
     * Time at which the message was sent, or else at which it failed.
     */
    left_at?: string | null | undefined;
    /**
     * Type of the message.
     */
    message_type: MessageType;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient_number: string;
    /**
     * Status of the message.
     */
    status: Status;
}


/**
 * The clicks and purchases that your site has reported for one message.
 * @export
 * @interface MessageConversions
 */
export interface MessageConversions {
    /**
     * With `converted`: `token` if a purchase named the token, or else `recipient`.
     */
    attributed_by?: AttributedBy | null | undefined;
    /**
     * Whether a click was reported.
     */
    clicked: boolean;
    /**
     * Whether a purchase was reported.
     */
    converted: boolean;
    /**
     * The values of its purchases.
     */
    revenue?: RevenueSum | null | undefined;
}


/**
 * What Meta charges for one message.
 * @export
 * @interface MessageCost
 */
export interface MessageCost {
    /**
     * A decimal number: the amount that Meta has reported, or else the price of the account.
     * `null` if there is neither. Events have only reported amounts.
     */
    amount?: string | null | undefined;
    /**
     * Category in which Meta has billed the message.
     */
    category: PriceCategory;
    /**
     * Country (ISO 3166) of the recipient, if it is known.
     */
    country?: string | null | undefined;
    /**
     * Currency of `amount`.
     */
    currency?: string | null | undefined;
    /**
     * Whether Meta has reported `amount`.
     */
    is_reported: boolean;
}


/**
 * Something that lasted while a message waited, and that affected it.
 * @export
 * @interface MessageDelay
 */
export interface MessageDelay {
    /**
     * When it began, which may be before the message was accepted.
     */
    from: string;
    /**
     * True for a pause of the message's campaign. Every other delay concerns its number.
     */
    is_of_campaign: boolean;
    /**
     * When it ended. `null` if it still lasts.
     */
    until?: string | null | undefined;
    /**
     * The cause, as the message showed it at the time.
     */
    wait: Wait;
}
/**
 * A message with its content and history.
 * @export
 * @interface MessageDetail
 */
export interface MessageDetail {
    /**
     * Number of attempts to send the message.
     * It can be higher than the number of requests that WhatsApp received, because an attempt
     * still counts if sending stops just before the request. Such an attempt uses up no retry.
     */
    attempts: number;
    /**
     * Campaign or bulk request to which the message belongs.
     */
    batch_id?: number | null | undefined;
    /**
     * The channel's own id of the message, such as Meta's `wamid.…`. It is kept for eight days.
     */
    channel_message_id?: string | null | undefined;
    /**
     * Your reference for the message.
     */
    client_ref?: string | null | undefined;
    /**
     * The clicks and purchases that your site has reported, if any.
     */
    conversions?: MessageConversions | null | undefined;
    /**
     * What Meta charges for the message. It is missing until the delivery, and for a free message.
     */
    cost?: MessageCost | null | undefined;
    /**
     * Time at which the message was accepted.
     */
    created_at: string;
    /**
     * The holds, pauses and limits that have kept the message back, the oldest first. A number
     * remembers its last 32, and a campaign its last 16 pauses.
     */
    delays?: Array<MessageDelay> | undefined;
    /**
     * Reason for a failure.
     */
    error?: MessageFailure | null | undefined;
    /**
     * `true` while WhatsApp holds a `sent` message back, to see how earlier recipients react. It
     * then delivers the message or drops it.
     */
    held_back?: boolean | undefined;
    /**
     * Statuses that the message has had, with their times.
     */
    history: Array<StatusStep>;
    /**
     * Id of the message.
     */
    id: number;
    /**
     * The number that sends the message.
     */
    instance: InstanceName;
    /**
     * Why the message was last refused. Unlike `error`, this stays when a later attempt succeeds
     * or the message expires.
     */
    last_refusal?: MessageFailure | null | undefined;
    /**
     * Time of the last refusal, if it is known.
     */
    last_refused_at?: string | null | undefined;
    /**
     * Id of a stored file with the content of its file, if one is known.
     */
    media_id?: number | null | undefined;
    /**
     * WhatsApp's key of the message, for replies and reactions.
     */
    message_key: MessageKey;
    /**
     * Type of the message.
     */
    message_type: MessageType;
    /**
     * Earliest time of the next attempt, if it is known.
     */
    next_attempt_at?: string | null | undefined;
    /**
     * What happens when the outcome of a send is unknown.
     */
    on_ambiguous: OnAmbiguous;
    /**
     * Content of the message, with the field names of the request. `raw` has what was given in
     * Meta's format.
     */
    payload: any | null;
    /**
     * Priority of the message. Messages of campaigns have `bulk`.
     */
    priority: MessagePriority;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient_number: string;
    /**
     * Earliest time at which the message is sent.
     */
    send_at?: string | null | undefined;
    /**
     * Status of the message.
     */
    status: Status;
    /**
     * The token in its link, if its campaign uses `{{zajil_token}}`.
     */
    token?: string | null | undefined;
    /**
     * Time to live in seconds.
     */
    ttl: number;
    /**
     * The same wait with its exact cause and its subject.
     */
    waiting?: Wait | null | undefined;
    /**
     * A sentence that says more about the wait, if there is more to say.
     */
    waiting_detail?: string | null | undefined;
    /**
     * What the message waits for: `pace`, `order`, `offline`, `cap`, `schedule`, `paused` or
     * `restricted`. `null` if the message is being sent, if its status is final, or if its node
     * does not respond.
     */
    waiting_for?: WaitReason | null | undefined;
    /**
     * What you can do, if the wait does not end by itself.
     */
    waiting_remedy?: string | null | undefined;
}


/**
 * A successful response.
 * @export
 * @interface MessageDetailResponse
 */
export interface MessageDetailResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: MessageDetail;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The new text of a message.
 * @export
 * @interface MessageEdit
 */
export interface MessageEdit {
    /**
     * Message text, 1 to 4,096 characters.
     */
    content: string;
}
/**
 * Reason why a message failed.
 * @export
 * @interface MessageFailure
 */
export interface MessageFailure {
    /**
     * Error code of the channel, if it gave one.
     */
    channel_code?: number | null | undefined;
    /**
     * Stable code of the reason.
     */
    code: FailureReason;
    /**
     * The channel's own explanation. Only `GET /messages/{id}` has this and the following fields.
     */
    detail?: string | null | undefined;
    /**
     * Reason as a sentence for people.
     */
    message: string;
    /**
     * What you can do.
     */
    remedy?: string | null | undefined;
    /**
     * The id of the refused request, which the channel's support asks for.
     */
    trace_id?: string | null | undefined;
}


/**
 * Key by which WhatsApp identifies a message.
 * @export
 * @interface MessageKey
 */
export interface MessageKey {
    /**
     * Whether your number sent the message.
     */
    fromMe: boolean;
    /**
     * WhatsApp's id of the message.
     */
    id: string;
    /**
     * Chat that contains the message: `DIGITS@s.whatsapp.net`, a hidden id or a group.
     */
    remoteJid: string;
}
/**
 * A successful response.
 * @export
 * @interface MessageListResponse
 */
export interface MessageListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<Message>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface MessagePage
 */
export interface MessagePage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Message>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface MessagePageResponse
 */
export interface MessagePageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: MessagePage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const MessagePriority = {
    High: 'high',
    Normal: 'normal',
    Bulk: 'bulk',
} as const;
export type MessagePriority = typeof MessagePriority[keyof typeof MessagePriority];

/**
 * The status of a message.
 * @export
 * @interface MessageStatus
 */
export interface MessageStatus {
    /**
     * Number of attempts to send the message. Events leave it out.
     */
    attempts?: number | null | undefined;
    /**
     * Your reference for the message.
     */
    client_ref?: string | null | undefined;
    /**
     * What Meta charges for the message. It is missing until the delivery, and for a free message.
     */
    cost?: MessageCost | null | undefined;
    /**
     * Time at which the message was accepted. Events leave it out.
     */
    created_at?: string | null | undefined;
    /**
     * Time at which the message reached the phone.
     */
    delivered_at?: string | null | undefined;
    /**
     * Reason for a failure.
     */
    error?: MessageFailure | null | undefined;
    /**
     * Time at which the message failed.
     */
    failed_at?: string | null | undefined;
    /**
     * `true` while WhatsApp holds a `sent` message back, to see how earlier recipients react. It
     * then delivers the message or drops it.
     */
    held_back?: boolean | undefined;
    /**
     * Id of the message.
     */
    message_id: number;
    /**
     * WhatsApp's key of the message, for replies and reactions.
     */
    message_key: MessageKey;
    /**
     * Time at which the recipient read the message.
     */
    read_at?: string | null | undefined;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient: string;
    /**
     * Time at which WhatsApp confirmed the message.
     */
    sent_at?: string | null | undefined;
    /**
     * Status of the message.
     */
    status: Status;
}


/**
 * A successful response.
 * @export
 * @interface MessageStatusResponse
 */
export interface MessageStatusResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: MessageStatus;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Statuses of several messages.
 * @export
 * @interface MessageStatuses
 */
export interface MessageStatuses {
    /**
     * Statuses of the messages that exist, in the order of `ids`.
     */
    messages: Array<MessageStatus>;
    /**
     * Ids for which there is no message.
     */
    not_found: Array<number>;
}
/**
 * A successful response.
 * @export
 * @interface MessageStatusesResponse
 */
export interface MessageStatusesResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: MessageStatuses;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const MessageType = {
    Audio: 'audio',
    Buttons: 'buttons',
    Contacts: 'contacts',
    Delete: 'delete',
    Document: 'document',
    Edit: 'edit',
    Image: 'image',
    LinkButton: 'link_button',
    List: 'list',
    Location: 'location',
    Poll: 'poll',
    Raw: 'raw',
    Reaction: 'reaction',
    Sticker: 'sticker',
    Template: 'template',
    Text: 'text',
    Video: 'video',
} as const;
export type MessageType = typeof MessageType[keyof typeof MessageType];

/**
 * One language of a template.
 * @export
 * @interface NamedChannelTemplate
 */
export interface NamedChannelTemplate {
    /**
     * Id or name of a number of the business account.
     */
    instance: string;
    /**
     * Language of the template. May be left out if the template has only one.
     */
    language?: string | null | undefined;
    /**
     * Name of the template.
     */
    name: string;
}
/**
 * A declared stop button.
 * @export
 * @interface NamedStopButton
 */
export interface NamedStopButton {
    /**
     * Label of the quick reply.
     */
    label: string;
    /**
     * Name of the template.
     */
    name: string;
}
/**
 * Numbers to look up.
 * @export
 * @interface NumbersToCheck
 */
export interface NumbersToCheck {
    /**
     * Country (ISO 3166) of numbers without a country code. Default: the account's country.
     */
    country?: string | null | undefined;
    /**
     * 1 to 50 phone numbers.
     */
    phone_numbers: Array<string>;
}

/**
 * 
 * @export
 */
export const OnAmbiguous = {
    Unknown: 'unknown',
    Resend: 'resend',
} as const;
export type OnAmbiguous = typeof OnAmbiguous[keyof typeof OnAmbiguous];


/**
 * 
 * @export
 */
export const OnInvalid = {
    Skip: 'skip',
    Reject: 'reject',
} as const;
export type OnInvalid = typeof OnInvalid[keyof typeof OnInvalid];

/**
 * A column in which a no may be the default of a tool.
 * @export
 * @interface OptInColumn
 */
export interface OptInColumn {
    /**
     * Name of the column.
     */
    column: string;
    /**
     * `never asked` or `no`. Null if nobody has decided, in which case a no counts.
     */
    no_means?: string | null | undefined;
}
/**
 * A stored decision about a possible or an ambiguous opt-out.
 * @export
 * @interface OptOutDecision
 */
export interface OptOutDecision {
    /**
     * With status 202: the numbers and nodes that have not confirmed the decision yet.
     */
    missing?: Array<string> | undefined;
    /**
     * Phone number or user id.
     */
    phone_number: string;
}
/**
 * A successful response.
 * @export
 * @interface OptOutDecisionResponse
 */
export interface OptOutDecisionResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: OptOutDecision;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const OptOutScope = {
    All: 'all',
    Marketing: 'marketing',
} as const;
export type OptOutScope = typeof OptOutScope[keyof typeof OptOutScope];


/**
 * 
 * @export
 */
export const OptOutSource = {
    Api: 'api',
    Dashboard: 'dashboard',
    Operator: 'operator',
    Reply: 'reply',
    Channel: 'channel',
    ContactImport: 'contact_import',
} as const;
export type OptOutSource = typeof OptOutSource[keyof typeof OptOutSource];

/**
 * An option of a poll.
 * @export
 * @interface OptionVotes
 */
export interface OptionVotes {
    /**
     * Number of people who have chosen it.
     */
    count: number;
    /**
     * Text of the option.
     */
    name: string;
}
/**
 * A column whose answers overrule those that people had given before.
 * @export
 * @interface OverrulingColumn
 */
export interface OverrulingColumn {
    /**
     * `no` if it overrules a stored yes, and `yes` if it lifts a stored no.
     */
    answer: string;
    /**
     * Name of the column.
     */
    column: string;
    /**
     * The phone numbers of the first three people.
     */
    examples: Array<string>;
    /**
     * People whose stored answer is overruled.
     */
    people: number;
    /**
     * Those of them whose no you can still declare to mean "never asked", with `no_means`.
     */
    undecided: number;
}
/**
 * How fast a number may send.
 * @export
 * @interface Pacing
 */
export interface Pacing {
    /**
     * Maximum number of messages that are sent at once after a pause. Default: a tenth of the
     * messages per second, at least 1.
     */
    burst?: number | null | undefined;
    /**
     * Maximum number of messages per day.
     */
    daily_cap?: number | null | undefined;
    /**
     * Whether to use the rate that the channel states for the number. Setting `rate` turns this
     * off.
     */
    follows_channel?: boolean | undefined;
    /**
     * Random variation of the time between messages, as a fraction of it: 0 to 0.5.
     */
    jitter: number;
    /**
     * Average rate.
     */
    rate: Rate;
    /**
     * Percent of the channel's daily limit of people that campaigns leave to single messages:
     * 0 (default) to 90.
     */
    singles_percent?: number | undefined;
    /**
     * IANA time zone in which a day begins. Default: UTC.
     */
    time_zone?: string | null | undefined;
}
/**
 * A link to a page.
 * @export
 * @interface PageLink
 */
export interface PageLink {
    /**
     * Whether this is the current page.
     */
    active: boolean;
    /**
     * Text of the link.
     */
    label: string;
    /**
     * URL of the page.
     */
    url?: string | null | undefined;
}
/**
 * A member of a group.
 * @export
 * @interface Participant
 */
export interface Participant {
    /**
     * Whether the person is an admin of the group.
     */
    admin: boolean;
    /**
     * Phone number in E.164 format, unless the person hides it.
     */
    phone_number?: string | null | undefined;
    /**
     * Hidden id, if known.
     */
    user_id?: string | null | undefined;
}

/**
 * 
 * @export
 */
export const PauseCause = {
    AwaitsHistory: 'awaits_history',
    OtherNumber: 'other_number',
    UnconfirmedNumber: 'unconfirmed_number',
} as const;
export type PauseCause = typeof PauseCause[keyof typeof PauseCause];


/**
 * 
 * @export
 */
export const PauseRule = {
    SameFailure: 'same_failure',
    FailedPercent: 'failed_percent',
    LimitedPercent: 'limited_percent',
    OptOutPercent: 'opt_out_percent',
    OnRestriction: 'on_restriction',
    TemplateEdited: 'template_edited',
    AudienceGone: 'audience_gone',
    ValuesChanged: 'values_changed',
    InvalidValues: 'invalid_values',
} as const;
export type PauseRule = typeof PauseRule[keyof typeof PauseRule];


/**
 * 
 * @export
 */
export const PausedBy = {
    Client: 'client',
    Rule: 'rule',
} as const;
export type PausedBy = typeof PausedBy[keyof typeof PausedBy];

/**
 * The figures of a period. Each of `days`, `batches` and `instances` adds up to `totals`, and
 * `categories` adds up to the cost in `totals`.
 * @export
 * @interface PeriodReport
 */
export interface PeriodReport {
    /**
     * Name of the account.
     */
    account?: string | undefined;
    /**
     * The campaigns that have messages, newest first and at most 1,000. If there are any, the
     * other campaigns and the single messages follow, with one row each.
     */
    batches: Array<ReportBatch>;
    /**
     * The billed messages by category.
     */
    categories: Array<ReportCategory>;
    /**
     * Every day of the period, in order.
     */
    days: Array<ReportDay>;
    /**
     * How many of the `waiting` messages belong to campaigns that have not started.
     */
    draft: number;
    /**
     * First UTC day.
     */
    from: string;
    /**
     * All numbers that have messages, in the order of their ids.
     */
    instances: Array<ReportInstance>;
    /**
     * The figures of the period before.
     */
    previous: ReportFigures;
    /**
     * First day of the period before, which ends at `from`. It has as many days, or as many
     * calendar months if the period consists of whole months.
     */
    previous_from: string;
    /**
     * The part of the period before with which `totals` can be compared. It is missing if that is
     * the whole period before.
     */
    previous_so_far?: ReportComparison | null | undefined;
    /**
     * The UTC day after the last one.
     */
    to: string;
    /**
     * The figures of the whole period.
     */
    totals: ReportFigures;
    /**
     * Messages that have not left yet. They belong to no period.
     */
    waiting?: number | undefined;
}
/**
 * A successful response.
 * @export
 * @interface PeriodReportResponse
 */
export interface PeriodReportResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: PeriodReport;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const Permission = {
    SendMessage: 'send_message',
    ReadMessages: 'read_messages',
    ManageInstances: 'manage_instances',
    ManageContacts: 'manage_contacts',
    ManageTemplates: 'manage_templates',
    ManageWebhooks: 'manage_webhooks',
    ReportConversions: 'report_conversions',
} as const;
export type Permission = typeof Permission[keyof typeof Permission];

/**
 * A person, under all their addresses.
 * @export
 * @interface PersonDetail
 */
export interface PersonDetail {
    /**
     * The address that you asked for, then the phone numbers and user ids that WhatsApp has
     * reported together with it.
     */
    addresses: Array<string>;
    /**
     * Only with `batch_id`.
     */
    batch?: PersonInBatch | null | undefined;
    /**
     * Whether the marketing cap of the account would skip a message now, on any of its numbers.
     */
    capped?: boolean | undefined;
    /**
     * Whether only simulated numbers would skip it, because only they count simulated messages.
     */
    capped_by_simulation?: boolean | undefined;
    /**
     * Id of their contact. `null` also if the contact has left its phone number, and somebody has
     * written from this address since. An API key gets the id, and the contact's reasons in `no_marketing`,
     * only with `manage_contacts`.
     */
    contact_id?: number | null | undefined;
    /**
     * Groups of their contact. An API key gets them only with `manage_contacts`.
     */
    group_ids?: Array<number> | undefined;
    /**
     * Messages to and from the person, newest first.
     */
    messages: Array<PersonMessage>;
    /**
     * The new phone number or user id, if WhatsApp has announced that the person left this
     * address.
     */
    moved_to?: string | null | undefined;
    /**
     * Name of their contact, or else the one that they have chosen in WhatsApp. An API key gets the
     * first only with `manage_contacts`.
     */
    name?: string | null | undefined;
    /**
     * Pass this as `cursor` to get older messages.
     */
    next_cursor?: string | null | undefined;
    /**
     * Every reason why the person gets no marketing, apart from the cap. The codes are
     * `stopped_by_person`, `marketing_stopped_by_person`, `stopped_by_account`,
     * `stopped_until_decision` and `stopped_by_mark`, which names its `columns`. Only messages to
     * the contact obey `contact_declined_sms`, `contact_never_asked` and `contact_has_not_agreed`.
     */
    no_marketing?: Array<ErrorCause> | undefined;
    /**
     * Opt-outs that are in force. The person's and yours are separate entries.
     */
    opt_outs: Array<Suppression>;
    /**
     * A reply that probably asks to stop, and waits for your decision.
     */
    possible_opt_out?: PossibleOptOut | null | undefined;
    /**
     * The numbers that may send the person free-form messages now, because the person wrote
     * lately.
     */
    windows: Array<ReplyWindow>;
    /**
     * Numbers that got one of the person's last 50 messages, the latest first. Deleted numbers are
     * left out.
     */
    written_to?: Array<InstanceName> | undefined;
}
/**
 * A successful response.
 * @export
 * @interface PersonDetailResponse
 */
export interface PersonDetailResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: PersonDetail;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * All that the account holds about a person.
 * @export
 * @interface PersonExport
 */
export interface PersonExport {
    /**
     * The address that you asked for, those that WhatsApp has reported together with it, and those
     * that the person had before.
     */
    addresses: Array<string>;
    /**
     * What Meta posted about the person, as far as it is stored for webhooks in Meta's format. If
     * a callback also names other people, its `value` has only `withheld` and `received_at`.
     */
    callbacks?: Array<object> | undefined;
    /**
     * Contacts with their phone number.
     */
    contacts: Array<Contact>;
    /**
     * Messages from the person and echoes of those to them, newest first. Their files are at
     * `media.url`.
     */
    inbound: Array<Inbound>;
    /**
     * Rows of lists that became messages.
     */
    list_rows?: Array<PersonRow> | undefined;
    /**
     * Messages to each address, newest first.
     */
    outbound: Array<MessageDetail>;
    /**
     * Rows of lists that became no message.
     */
    refused_rows: Array<PersonRow>;
    /**
     * Opt-outs, opt-ins, marks and erasures.
     */
    requests: Array<PersonRequest>;
}
/**
 * A successful response.
 * @export
 * @interface PersonExportResponse
 */
export interface PersonExportResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: PersonExport;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Why a campaign has left a person out, or would do so now.
 * @export
 * @interface PersonInBatch
 */
export interface PersonInBatch {
    /**
     * Id of the campaign.
     */
    batch_id: number;
    /**
     * Whether the campaign has a message for the person, in any status. A contact that has begun to
     * match after the recipients were copied has none.
     */
    has_message: boolean;
    /**
     * The first 50 of the person's rows that the campaign has left out.
     */
    left_out: Array<LeftOutRow>;
    /**
     * Name of the campaign.
     */
    name: string;
    /**
     * Why the person's contact does not belong to the campaign now: `contact_deleted` if they have
     * no contact, `excluded`, `left_group` if it is in none of the groups, `not_in_filter`,
     * `no_consent` or `invalid_values`. `null` if it belongs.
     */
    reason?: FailureReason | null | undefined;
    /**
     * The first 50 of the person's rows that the campaign has refused.
     */
    refused: Array<RefusedRow>;
    /**
     * Whether the campaign takes contacts. If not, the next two fields are empty.
     */
    takes_contacts: boolean;
    /**
     * The conditions of `only` that the contact does not meet now.
     */
    unmet_conditions: Array<string>;
}


/**
 * A message to or from a person.
 * @export
 * @interface PersonMessage
 */
export interface PersonMessage {
    /**
     * Campaign or bulk request to which an outbound message belongs.
     */
    batch_id?: number | null | undefined;
    /**
     * Text of the message. For other types, the caption, title, label or emoji.
     */
    content?: string | null | undefined;
    /**
     * Time at which the message was accepted or received.
     */
    created_at: string;
    /**
     * `outbound` for a message to the person, `inbound` for one from them.
     */
    direction: Direction;
    /**
     * `true` for an outbound message that your business wrote without Zajil, for example in the
     * WhatsApp Business app. It has no status, and its details are at `/messages/inbound/{id}`.
     */
    echo?: boolean | undefined;
    /**
     * Id of the message. Its details are at `/messages/{id}` or `/messages/inbound/{id}`.
     */
    id: number;
    /**
     * The number that sends or received the message.
     */
    instance: InstanceName;
    /**
     * Time at which the message was sent, or else at which it failed.
     */
    left_at?: string | null | undefined;
    /**
     * Type of the message, such as `text` or `template`.
     */
    message_type: string;
    /**
     * Id of your message that an inbound one replies to.
     */
    reply_to?: number | null | undefined;
    /**
     * Whether the message is `failed` only because it was left out on purpose.
     */
    skipped?: boolean | undefined;
    /**
     * Status of an outbound message.
     */
    status?: Status | null | undefined;
    /**
     * Time at which the person sent an inbound message, in whole seconds.
     */
    written_at?: string | null | undefined;
}


/**
 * An opt-out, opt-in, mark or erasure.
 * @export
 * @interface PersonRequest
 */
export interface PersonRequest {
    /**
     * Phone number or user id.
     */
    address: string;
    /**
     * Time of the request.
     */
    at: string;
    /**
     * `opt_out`, `opt_in`, `erasure`, `possible_opt_out`, your `dismissal` of one, `mark` for a
     * status or tag such as `Blocked`, or `mark_ended`.
     * `number_left` and `number_regained` are changes of the phone number that WhatsApp has reported.
     */
    kind: string;
    /**
     * The reason that you gave, or the columns of a mark.
     */
    reason?: string | null | undefined;
    /**
     * The messages that it concerns.
     */
    scope?: OptOutScope | null | undefined;
    /**
     * Who asked for it.
     */
    source: OptOutSource;
}


/**
 * A row of a list.
 * @export
 * @interface PersonRow
 */
export interface PersonRow {
    /**
     * Id of the campaign.
     */
    batch_id: number;
    /**
     * Texts by their column.
     */
    cells: { [key: string]: string; };
}
/**
 * The next automatic retry. To cancel it, cancel the campaign that shows it.
 * @export
 * @interface PlannedRetry
 */
export interface PlannedRetry {
    /**
     * When Zajil creates and starts the retry, if Meta has declined any rows. `null` if the retry
     * is not made.
     */
    at?: string | null | undefined;
    /**
     * Why the retry is late, or is not made.
     */
    obstacle?: ErrorCause | null | undefined;
}
/**
 * The accepted poll.
 * @export
 * @interface Poll
 */
export interface Poll {
    /**
     * Options to choose from.
     */
    options: Array<string>;
    /**
     * Question of the poll.
     */
    question: string;
    /**
     * Maximum number of options that a person may choose. 0 means any number.
     */
    selectable_count: number;
}
/**
 * Response to a ping.
 * @export
 * @interface Pong
 */
export interface Pong {
    /**
     * `pong`.
     */
    message: string;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Time of the response.
     */
    timestamp: string;
}
/**
 * A reply that probably asks to stop.
 * @export
 * @interface PossibleOptOut
 */
export interface PossibleOptOut {
    /**
     * Id of the inbound message. `null` if it is deleted, or you may not use its number.
     */
    message_id?: number | null | undefined;
    /**
     * Type of the inbound message, such as `text` or `undecryptable`. `null` like `message_id`.
     */
    message_type?: string | null | undefined;
    /**
     * In the list: the name of their contact, or else the one that they have chosen in WhatsApp.
     */
    name?: string | null | undefined;
    /**
     * Phone number or user id.
     */
    phone_number: string;
    /**
     * Whether the person gets no marketing at present.
     */
    stops_marketing: boolean;
    /**
     * What the person wrote or tapped. `null` like `message_id`, or if it could not be decrypted.
     */
    text?: string | null | undefined;
    /**
     * Time of the reply.
     */
    written_at: string;
}
/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface PossibleOptOutPage
 */
export interface PossibleOptOutPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<PossibleOptOut>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface PossibleOptOutPageResponse
 */
export interface PossibleOptOutPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: PossibleOptOutPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * What a campaign would send to a list.
 * @export
 * @interface Preview
 */
export interface Preview {
    /**
     * Columns about which you can decide with `only`: those that look like yes and no, those whose
     * meaning Zajil has guessed, and those that `only` names already.
     */
    answer_columns?: Array<AnswerColumn> | undefined;
    /**
     * Rows that the marketing cap would skip. They are among `counts.taken`, but not in `cost`.
     */
    capped?: number | undefined;
    /**
     * The values of each column, counted in all rows before `only` is applied.
     */
    column_values?: Array<ColumnSummary> | undefined;
    /**
     * Names of the columns, in their order.
     */
    columns: Array<string>;
    /**
     * Columns that were read as consent.
     */
    consent_columns?: Array<string> | undefined;
    /**
     * What Meta would charge if it delivered every template.
     */
    cost?: Cost | null | undefined;
    /**
     * Number of rows by result.
     */
    counts: PreviewCounts;
    /**
     * Character between the cells of a CSV file.
     */
    delimiter?: string | null | undefined;
    /**
     * Encoding of a text file, such as `UTF-8`.
     */
    encoding?: string | null | undefined;
    /**
     * When the last row would be sent if none expired, by sending hours, pace, daily caps and the
     * daily limit. `null` if a number cannot send for an unknown time.
     */
    eta?: string | null | undefined;
    /**
     * When unsent rows would expire, by `ttl` or `end_at`.
     */
    expires_at?: string | null | undefined;
    /**
     * Estimated number of rows that would expire before their turn. If `eta` is `null`, so is
     * this, unless rows would expire if the number could not send for another hour.
     */
    expiring?: number | null | undefined;
    /**
     * Format of the list: `csv`, `ndjson`, `json`, `xlsx`, `xls`, `ods` or `audience`.
     */
    format: ListFormat;
    /**
     * Hidden or filtered rows that would be left out. They are not among `rows`.
     */
    hidden?: number | undefined;
    /**
     * Messages by language, if the campaign has a `language_column`. The most frequent comes
     * first.
     */
    languages?: Array<PreviewLanguage> | undefined;
    /**
     * Rows that a column of consent or `only` would leave out. They are among `counts.suppressed`.
     */
    left_out?: number | undefined;
    /**
     * Name of the column with the phone numbers.
     */
    recipient_column: string;
    /**
     * Reason why this column was chosen.
     */
    recipient_column_reason: string;
    /**
     * All rows that would be refused, counted by their cause. The most frequent comes first.
     */
    refusals?: Array<EqualRefusals> | undefined;
    /**
     * The first rows that would be refused, at most 100.
     */
    refused: Array<RefusedRow>;
    /**
     * Number of rows in the list.
     */
    rows: number;
    /**
     * The first messages that would be sent, at most 10.
     */
    samples: Array<Sample>;
    /**
     * The quick replies that opt a person out, if the campaign sends a channel template.
     */
    stop_buttons?: Array<StopButton> | null | undefined;
    /**
     * Messages by time zone, if the campaign has sending hours.
     */
    time_zones?: Array<TimeZoneRows> | undefined;
    /**
     * The cells that `only` could not compare, by column. Their rows are not in the filter.
     */
    uncompared?: Array<UncomparedCells> | undefined;
    /**
     * Name of the worksheet that was read.
     */
    worksheet?: string | null | undefined;
}


/**
 * Number of rows by result.
 * @export
 * @interface PreviewCounts
 */
export interface PreviewCounts {
    /**
     * Rows whose recipient has an earlier row.
     */
    duplicates: number;
    /**
     * Rows whose recipient the campaign excludes.
     */
    excluded?: number | undefined;
    /**
     * Those of `suppressed` that lack consent by a column of the list or of their contact.
     */
    no_consent?: number | undefined;
    /**
     * Those of `suppressed` that do not meet `only`. That is no opt-out.
     */
    not_in_filter?: number | undefined;
    /**
     * Rows that would be refused.
     */
    refused: number;
    /**
     * Rows whose recipient opted out, has not consented, or is not in the filter.
     */
    suppressed: number;
    /**
     * Rows that would become messages.
     */
    taken: number;
}
/**
 * The messages that a campaign would send in one language.
 * @export
 * @interface PreviewLanguage
 */
export interface PreviewLanguage {
    /**
     * How many of `rows` get this language only because it is the fallback.
     */
    fallback_rows: number;
    /**
     * The first 20 different values of those rows, the most frequent first.
     */
    fallback_values: Array<FallbackValue>;
    /**
     * Meta's code of the language, such as `ar` or `en_US`.
     */
    language: string;
    /**
     * Number of messages.
     */
    rows: number;
    /**
     * The first message.
     */
    sample: Sample;
}
/**
 * A successful response.
 * @export
 * @interface PreviewResponse
 */
export interface PreviewResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Preview;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const PriceCategory = {
    Other: 'other',
    Marketing: 'marketing',
    MarketingLite: 'marketing_lite',
    Utility: 'utility',
    Authentication: 'authentication',
    AuthenticationInternational: 'authentication-international',
    Service: 'service',
    ReferralConversion: 'referral_conversion',
} as const;
export type PriceCategory = typeof PriceCategory[keyof typeof PriceCategory];


/**
 * 
 * @export
 */
export const Priority = {
    High: 'high',
    Normal: 'normal',
} as const;
export type Priority = typeof Priority[keyof typeof Priority];


/**
 * 
 * @export
 */
export const Purpose = {
    Marketing: 'marketing',
    Service: 'service',
} as const;
export type Purpose = typeof Purpose[keyof typeof Purpose];

/**
 * Number of messages without a final status, by priority.
 * @export
 * @interface QueueDepth
 */
export interface QueueDepth {
    /**
     * Messages of campaigns.
     */
    bulk: number;
    /**
     * Messages with high priority.
     */
    high: number;
    /**
     * Messages with normal priority.
     */
    normal: number;
}
/**
 * Messages per unit of time.
 * @export
 * @interface Rate
 */
export interface Rate {
    /**
     * Number of messages. Fractions are allowed.
     */
    count: number;
    /**
     * `second`, `minute` or `hour`.
     */
    per: RateUnit;
}



/**
 * 
 * @export
 */
export const RateUnit = {
    Second: 'second',
    Minute: 'minute',
    Hour: 'hour',
} as const;
export type RateUnit = typeof RateUnit[keyof typeof RateUnit];

/**
 * How the URL of a webhook answered a post.
 * @export
 * @interface ReceiverAnswer
 */
export interface ReceiverAnswer {
    /**
     * Whether the URL accepted the event.
     */
    accepted?: boolean | undefined;
    /**
     * `error` with its code.
     */
    cause?: ErrorCause | null | undefined;
    /**
     * Time until the response, in milliseconds.
     */
    duration_ms: number;
    /**
     * Why there was no response.
     */
    error?: string | null | undefined;
    /**
     * Beginning of the response. The log of deliveries has it for failures only.
     */
    response?: string | null | undefined;
    /**
     * HTTP status. `null` if there was no response.
     */
    status?: number | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface ReceiverAnswerResponse
 */
export interface ReceiverAnswerResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: ReceiverAnswer;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A row that was refused.
 * @export
 * @interface RefusedRow
 */
export interface RefusedRow {
    /**
     * The same errors with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * Error messages by field.
     */
    errors: { [key: string]: Array<string>; };
    /**
     * Line of the list on which the row begins, from 1. In a workbook, the row of the worksheet.
     */
    line?: number | null | undefined;
    /**
     * The cell with the phone number.
     */
    recipient?: string | null | undefined;
    /**
     * Number of the row, from 0.
     */
    row: number;
}
/**
 * The time in which a number may answer a person.
 * @export
 * @interface ReplyWindow
 */
export interface ReplyWindow {
    /**
     * The number to which the person wrote.
     */
    instance: InstanceName;
    /**
     * Time at which the person last wrote to it.
     */
    last_message_at: string;
    /**
     * Time at which the window closes.
     */
    open_until: string;
}
/**
 * A sum of money.
 * @export
 * @interface ReportAmount
 */
export interface ReportAmount {
    /**
     * An exact decimal number.
     */
    amount: string;
    /**
     * The three letters of ISO 4217.
     */
    currency: string;
}
/**
 * A campaign together with its retries, or the messages that have no row of a campaign.
 * @export
 * @interface ReportBatch
 */
export interface ReportBatch {
    /**
     * The figures of its messages in the period.
     */
    figures: ReportFigures;
    /**
     * The first UTC day of the period on which the row has messages. It is `null` if it has only
     * costs of messages that left earlier.
     */
    first_day?: string | null | undefined;
    /**
     * Id of the campaign. It is `null` for the single messages, and for the other campaigns: those
     * beyond the newest 1,000 and, if a key may use only some numbers, all messages that
     * retention has deleted, and campaigns that also use other numbers.
     */
    id?: number | null | undefined;
    /**
     * Whether this is the row of the single messages, which includes bulk requests.
     */
    is_single_messages: boolean;
    /**
     * Name of the campaign, if it has one.
     */
    name?: string | null | undefined;
}
/**
 * The billed messages of one category.
 * @export
 * @interface ReportCategory
 */
export interface ReportCategory {
    /**
     * Category as Meta reports it.
     */
    category: PriceCategory;
    /**
     * The cost in all countries.
     */
    cost: ReportCost;
    /**
     * The same for each country.
     */
    countries: Array<ReportCountry>;
}


/**
 * While a period runs: as many days from the start of the period before as it has had itself.
 * @export
 * @interface ReportComparison
 */
export interface ReportComparison {
    /**
     * The figures from `previous_from` until that day.
     */
    figures: ReportFigures;
    /**
     * The UTC day after the last one.
     */
    to: string;
}
/**
 * Billable messages and their cost. A message counts with the amount that Meta has reported for
 * it, or else with your price for the day on which it was billed.
 * @export
 * @interface ReportCost
 */
export interface ReportCost {
    /**
     * One sum for each currency. The list is empty if no message has an amount.
     */
    amounts: Array<ReportAmount>;
    /**
     * Messages that cost something.
     */
    billable: number;
    /**
     * Those for which Meta has reported an amount.
     */
    reported: number;
    /**
     * Those that have neither a reported amount nor a price. `amounts` leaves them out.
     */
    unpriced: number;
}
/**
 * The billed messages of one category and country.
 * @export
 * @interface ReportCountry
 */
export interface ReportCountry {
    /**
     * The cost of the messages.
     */
    cost: ReportCost;
    /**
     * Country (ISO 3166) of the recipients, if it is known.
     */
    country?: string | null | undefined;
}
/**
 * The figures of one day.
 * @export
 * @interface ReportDay
 */
export interface ReportDay {
    /**
     * The UTC day.
     */
    day: string;
    /**
     * The figures of that day.
     */
    figures: ReportFigures;
}
/**
 * What became of some messages. A message counts at most once in each figure.
 * @export
 * @interface ReportFigures
 */
export interface ReportFigures {
    /**
     * Count of the messages with each status.
     */
    by_status: { [key: string]: number; };
    /**
     * Messages whose link was clicked, as your site has reported.
     */
    clicks: number;
    /**
     * Messages that led to a conversion, as your site has reported.
     */
    conversions: number;
    /**
     * What Meta charges for the messages.
     */
    cost: ReportCost;
    /**
     * People whose message has failed, has expired or is unknown, less those whom a retry in the
     * period has taken over. It is `null` for a number and for the period before.
     */
    not_reached?: number | null | undefined;
    /**
     * Messages of campaigns whose recipient replied with an opt-out.
     */
    opt_outs: number;
    /**
     * Messages of campaigns whose recipient replied in any way.
     */
    replies?: number | undefined;
    /**
     * The value of the conversions, with one sum for each currency.
     */
    revenue: Array<ReportAmount>;
    /**
     * How many of the `failed` messages were left out on purpose. Subtract them to get the real
     * failures.
     */
    skipped: number;
    /**
     * Messages of campaigns on which a button was tapped.
     */
    taps: number;
    /**
     * Count of all messages. A retry of a campaign makes new messages, which also count.
     */
    total: number;
    /**
     * Messages of campaigns that got a written reply. Taps and opt-outs do not count.
     */
    written_replies: number;
}
/**
 * The figures of one number.
 * @export
 * @interface ReportInstance
 */
export interface ReportInstance {
    /**
     * The figures of its messages in the period.
     */
    figures: ReportFigures;
    /**
     * The number. It is `null` in a last row with results and costs that are known only
     * for a whole campaign of several numbers.
     */
    instance?: InstanceName | null | undefined;
    /**
     * Whether the number was deleted. Its name is then empty if it was not kept.
     */
    is_deleted: boolean;
}
/**
 * Which rows to send again, and when.
 * @export
 * @interface RetryInput
 */
export interface RetryInput {
    /**
     * Time at which unsent rows expire, or null for no such time. Default: that of the
     * campaign.
     */
    end_at?: string | null | undefined;
    /**
     * Ids or names of 1 to 100 numbers of the same channel. Default: those of the campaign
     * that still exist.
     */
    instances?: Array<string> | null | undefined;
    /**
     * Take only rows that ended in one of these ways: a `reason` or `channel_code` of
     * `failures`, `expired`, `cancelled` or `unknown`. With `unknown`, people may get the
     * message twice. Default: expired rows and retryable failures.
     */
    reasons?: Array<string> | null | undefined;
    /**
     * Time at which the retry starts automatically (RFC 3339).
     */
    start_at?: string | null | undefined;
}
/**
 * A retry that is possible now.
 * @export
 * @interface RetryOption
 */
export interface RetryOption {
    /**
     * Whether `rows` is only an estimate, because the campaign has more than 10,000 rows. The
     * preview of the retry counts them exactly.
     */
    estimated: boolean;
    /**
     * What to name in `reasons`. `null` for the rows that a retry takes by default.
     */
    reason?: string | null | undefined;
    /**
     * Number of rows that the retry would take.
     */
    rows: number;
}
/**
 * What a retry would take.
 * @export
 * @interface RetryPreview
 */
export interface RetryPreview {
    /**
     * Earliest start, if WhatsApp asks for a wait.
     */
    not_before?: string | null | undefined;
    /**
     * Number of rows. Those whose recipient has opted out are left out later.
     */
    rows: number;
    /**
     * Rows that are left to another retry, because WhatsApp asks for a wait.
     */
    waiting_rows?: number | undefined;
    /**
     * When the last of them may be sent.
     */
    waiting_until?: string | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface RetryPreviewResponse
 */
export interface RetryPreviewResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: RetryPreview;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The values of purchases in one currency.
 * @export
 * @interface RevenueSum
 */
export interface RevenueSum {
    /**
     * A decimal number.
     */
    amount: string;
    /**
     * The three letters of ISO 4217.
     */
    currency: string;
}

/**
 * 
 * @export
 */
export const RowOutcome = {
    All: 'all',
    Delivered: 'delivered',
    Read: 'read',
    NotRead: 'not_read',
    Replied: 'replied',
    Tapped: 'tapped',
    LastTapped: 'last_tapped',
    Cancelled: 'cancelled',
    Failed: 'failed',
    Expired: 'expired',
    Clicked: 'clicked',
    Converted: 'converted',
} as const;
export type RowOutcome = typeof RowOutcome[keyof typeof RowOutcome];

/**
 * A message that a campaign would send.
 * @export
 * @interface Sample
 */
export interface Sample {
    /**
     * The buttons that open a link, also those of cards.
     */
    buttons?: Array<SampleButton> | undefined;
    /**
     * The file of the message or its header, and those of its cards.
     */
    files?: Array<SampleFile> | undefined;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient: string;
    /**
     * Number of its row, from 0.
     */
    row: number;
    /**
     * Text that the recipient would read.
     */
    text: string;
}
/**
 * A button that opens a link.
 * @export
 * @interface SampleButton
 */
export interface SampleButton {
    /**
     * Its label.
     */
    label: string;
    /**
     * The whole link, with the value of the row.
     */
    link: string;
}
/**
 * A file that a recipient would get.
 * @export
 * @interface SampleFile
 */
export interface SampleFile {
    /**
     * How WhatsApp shows it, such as `image`, `video` or `document`.
     */
    kind: string;
    /**
     * The link from which Meta would download it. `null` for a stored file.
     */
    link?: string | null | undefined;
    /**
     * Of a stored file: the name that the recipient sees, or else its type, such as `image/png`.
     */
    stored?: string | null | undefined;
}
/**
 * 1 to 100 text messages. Each can override `send_at`, `ttl`, `on_ambiguous` and `purpose`.
 * @export
 * @interface SendBulk
 */
export interface SendBulk {
    /**
     * A template that WhatsApp approved, in place of `content`. `{{name}}` in its `parameters`
     * inserts the value of `name` from the `template_variables` of each message.
     */
    channel_template?: BatchTemplate | null | undefined;
    /**
     * Default text for messages that have no `content` of their own.
     */
    content?: string | null | undefined;
    /**
     * Country (ISO 3166) of recipients without a country code. Default: the account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * Whether the first link of each text gets a preview. Not for linked phones.
     */
    link_preview?: boolean | null | undefined;
    /**
     * A file for all messages. The text becomes its caption, and may be left out.
     */
    media?: MediaChoice | null | undefined;
    /**
     * The messages, each for one recipient.
     */
    messages: Array<BulkMessage>;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * What to do if some messages are invalid: `skip` (default) accepts the others, `reject`
     * refuses all.
     */
    on_invalid?: OnInvalid | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Id of a saved text, in place of `content`. For Meta's templates, use `channel_template`.
     */
    template_id?: number | null | undefined;
    /**
     * Default values for the variables. A message can override them.
     */
    template_variables?: { [key: string]: string; } | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * A text message with buttons.
 * @export
 * @interface SendButtons
 */
export interface SendButtons {
    /**
     * Text of the message.
     */
    body: string;
    /**
     * Up to three reply buttons, or one button that opens a web page.
     */
    buttons: Array<ButtonBody>;
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Text below the message.
     */
    footer?: string | null | undefined;
    /**
     * Text above the message.
     */
    header?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * One or more contacts.
 * @export
 * @interface SendContact
 */
export interface SendContact {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Contacts that the recipient can save.
     */
    contacts: Array<ContactBody>;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * A menu from which the recipient chooses a row.
 * @export
 * @interface SendList
 */
export interface SendList {
    /**
     * Label of the button that opens the menu.
     */
    button_text: string;
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Text of the message.
     */
    description: string;
    /**
     * Text at the end of the message.
     */
    footer_text?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Groups of rows.
     */
    sections: Array<ListSection>;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Title above the description.
     */
    title: string;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * A location on the map.
 * @export
 * @interface SendLocation
 */
export interface SendLocation {
    /**
     * Postal address.
     */
    address?: string | null | undefined;
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * Degrees north, -90 to 90.
     */
    latitude: number;
    /**
     * Degrees east, -180 to 180.
     */
    longitude: number;
    /**
     * Name of the place.
     */
    name?: string | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * A file. To try the example, replace its `media_id` with an id from `POST /media`.
 * @export
 * @interface SendMedia
 */
export interface SendMedia {
    /**
     * Text below the file. Audio and stickers have none.
     */
    caption?: string | null | undefined;
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Name that recipients of a document see. Default: the name of the file.
     */
    filename?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * URL of a file. Zajil downloads it before it responds, and keeps the copy only for the
     * messages of this request.
     */
    link?: string | null | undefined;
    /**
     * Id of a stored file. Set either `media_id` or `link`.
     */
    media_id?: number | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
    /**
     * How WhatsApp shows the file: `image`, `video`, `audio`, `document` or `sticker`.
     * Default: by the type of the file.
     */
    type?: MediaKind | null | undefined;
}


/**
 * A text message.
 * @export
 * @interface SendMessage
 */
export interface SendMessage {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Message text, 1 to 4,096 characters. Set either `content` or `template_id`.
     */
    content?: string | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * Whether the first link of the text gets a preview. Not for linked phones.
     */
    link_preview?: boolean | null | undefined;
    /**
     * `text`. Other types have routes of their own, such as `/messages/send-media`.
     */
    message_type?: string | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Id of a saved text, in place of `content`. To send one of Meta's templates, use
     * `POST /messages/send-template`.
     */
    template_id?: number | null | undefined;
    /**
     * Values for the variables. If this field is absent, `{{name}}` in `content` is sent
     * as it is.
     */
    template_variables?: { [key: string]: string; } | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * A poll.
 * @export
 * @interface SendPoll
 */
export interface SendPoll {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * Question of the poll.
     */
    name: string;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Maximum number of options that a person may choose. 0 means any number.
     */
    selectable_count?: number | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
    /**
     * 2 to 12 different options of 1 to 100 characters.
     */
    values: Array<string>;
}


/**
 * A message whose content has the format of Meta's Cloud API.
 * @export
 * @interface SendRaw
 */
export interface SendRaw {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * What Meta expects in the field that is named after the type, at most 64 KiB. The `id`
     * of a file in it is that of a stored file.
     */
    content: any | null;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
    /**
     * Meta's `type` of the message.
     */
    type: string;
}


/**
 * A reaction to an earlier message.
 * @export
 * @interface SendReaction
 */
export interface SendReaction {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * The message to react to.
     */
    message_key: MessageKey;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * One emoji. An empty text removes the reaction.
     */
    reaction: string;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * A message from a template that WhatsApp approved.
 * @export
 * @interface SendTemplate
 */
export interface SendTemplate {
    /**
     * Your reference for this message. Returned in every response about it.
     */
    client_ref?: string | null | undefined;
    /**
     * Parameters in Meta's own format, in place of `parameters`.
     */
    components?: Array<object> | null | undefined;
    /**
     * Id of a contact to send to.
     */
    contact_id?: number | null | undefined;
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the
     * account's country.
     */
    country?: string | null | undefined;
    /**
     * Id or name of the number that sends the message.
     */
    instance: string;
    /**
     * Language of the template. May be left out if the template has only one.
     */
    language?: string | null | undefined;
    /**
     * For an answer: the id of the last message, to or from the recipient, that its
     * author has seen. If there is a newer one outside of campaigns, the request is
     * refused with `unseen_messages`. An API key also needs `read_messages`.
     */
    last_seen_id?: number | null | undefined;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * What to do when the outcome of a send is unknown: `unknown` stops, `resend`
     * sends again and may duplicate.
     */
    on_ambiguous?: OnAmbiguous | null | undefined;
    /**
     * Values of the template variables. Keys: `1`, `2` … or a name for a variable of the body,
     * `header` for that of the header, or for its file: the id of a stored one, or a URL.
     * `header.filename` names a document. `button.0` is the URL, code or payload of the first
     * button.
     */
    parameters?: { [key: string]: string; } | null | undefined;
    /**
     * `normal` (default) or `high`.
     */
    priority?: Priority | null | undefined;
    /**
     * What the message is for: `service` (default) or `marketing`, which recipients
     * can opt out of. A marketing template is always `marketing`.
     */
    purpose?: Purpose | null | undefined;
    /**
     * Phone number, user id or group. Set either `recipient` or `contact_id`.
     */
    recipient?: string | null | undefined;
    /**
     * The `message_key` of the message to quote, or the `id` in it.
     */
    reply_to?: string | null | undefined;
    /**
     * Earliest time at which the message is sent (RFC 3339), at most 30 days ahead.
     */
    send_at?: string | null | undefined;
    /**
     * Time to live in seconds, counted from `send_at` or acceptance. 60 to 604,800.
     */
    ttl?: number | null | undefined;
}


/**
 * Local times at which rows are sent. A field that is left out keeps the value that the
 * campaign or its account has.
 * @export
 * @interface SendingHours
 */
export interface SendingHours {
    /**
     * Up to 366 local dates on which nothing is sent, such as 2027-03-10.
     */
    except_dates?: Array<string> | null | undefined;
    /**
     * With `recipient`: the zone of rows that have none, such as user ids. Default: the main
     * zone of the campaign's or account's country, or else UTC.
     */
    fallback_time_zone?: string | null | undefined;
    /**
     * An IANA zone for all rows, or `recipient` (default): the column `time_zone` of a row, or
     * else the zone of its phone number.
     */
    time_zone?: string | null | undefined;
    /**
     * 1 to 21 times of the week.
     */
    windows?: Array<SendingWindow> | null | undefined;
}
/**
 * An open time on some days. If `to` is before `from`, it ends on the next day.
 * @export
 * @interface SendingWindow
 */
export interface SendingWindow {
    /**
     * Days on which it begins.
     */
    days: Array<Weekday>;
    /**
     * First minute that is open.
     */
    from: string;
    /**
     * First minute that is closed again, up to 24:00.
     */
    to: string;
}
/**
 * A message that was accepted.
 * @export
 * @interface SentMessage
 */
export interface SentMessage {
    /**
     * The number that sends the message.
     */
    instance?: InstanceName | undefined;
    /**
     * Id of the message.
     */
    message_id: number;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient: string;
    /**
     * `pending` or `scheduled`.
     */
    status: Status;
}


/**
 * A successful response.
 * @export
 * @interface SentMessageResponse
 */
export interface SentMessageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: SentMessage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A poll that was accepted.
 * @export
 * @interface SentPoll
 */
export interface SentPoll {
    /**
     * The number that sends the poll.
     */
    instance?: InstanceName | undefined;
    /**
     * Id of the message.
     */
    message_id: number;
    /**
     * Content of the poll.
     */
    poll: Poll;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient: string;
    /**
     * `pending` or `scheduled`.
     */
    status: Status;
}


/**
 * A successful response.
 * @export
 * @interface SentPollResponse
 */
export interface SentPollResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: SentPoll;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A reaction that was accepted.
 * @export
 * @interface SentReaction
 */
export interface SentReaction {
    /**
     * Id of the reaction.
     */
    message_id: number;
    /**
     * The emoji. Empty if the reaction is removed.
     */
    reaction: string;
    /**
     * `pending`.
     */
    status: Status;
}


/**
 * A successful response.
 * @export
 * @interface SentReactionResponse
 */
export interface SentReactionResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: SentReaction;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A text message that was accepted.
 * @export
 * @interface SentText
 */
export interface SentText {
    /**
     * The number that sends the message.
     */
    instance: InstanceName;
    /**
     * Id of the message.
     */
    message_id: number;
    /**
     * `text`.
     */
    message_type: MessageType;
    /**
     * Time at which the message was accepted.
     */
    queued_at: string;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient: string;
    /**
     * `pending` or `scheduled`.
     */
    status: Status;
}


/**
 * A successful response.
 * @export
 * @interface SentTextResponse
 */
export interface SentTextResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: SentText;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * Numbers of messages by status.
 * @export
 * @interface Stats
 */
export interface Stats {
    /**
     * Number of messages with each status.
     */
    by_status: { [key: string]: number; };
    /**
     * What Meta charges for these messages, single ones and those of campaigns. It is missing if
     * none of them is billable.
     */
    cost?: Cost | null | undefined;
    /**
     * Messages of campaigns that have not started. They count as `pending`.
     */
    draft: number;
    /**
     * The same counts for each number that has messages.
     */
    instances: Array<InstanceStats>;
    /**
     * How many of the `failed` messages were left out on purpose. Subtract them to get the real
     * failures.
     */
    skipped?: number | undefined;
    /**
     * Number of all messages.
     */
    total: number;
}
/**
 * A successful response.
 * @export
 * @interface StatsResponse
 */
export interface StatsResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Stats;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const Status = {
    Scheduled: 'scheduled',
    Pending: 'pending',
    Processing: 'processing',
    Sent: 'sent',
    Delivered: 'delivered',
    Read: 'read',
    Failed: 'failed',
    Expired: 'expired',
    Cancelled: 'cancelled',
    Suppressed: 'suppressed',
    Unknown: 'unknown',
} as const;
export type Status = typeof Status[keyof typeof Status];


/**
 * 
 * @export
 */
export const StatusEvents = {
    Each: 'each',
    Final: 'final',
    None: 'none',
} as const;
export type StatusEvents = typeof StatusEvents[keyof typeof StatusEvents];

/**
 * A status that a message has had.
 * @export
 * @interface StatusStep
 */
export interface StatusStep {
    /**
     * Time since which the message had it.
     */
    at: string;
    /**
     * The status.
     */
    status: Status;
}


/**
 * A quick reply that opts a person out.
 * @export
 * @interface StopButton
 */
export interface StopButton {
    /**
     * Whether you have declared it. Otherwise, its label is a stop phrase.
     */
    declared: boolean;
    /**
     * Label of the quick reply.
     */
    label: string;
    /**
     * What a tap stops: `marketing` or `all` messages.
     */
    scope: OptOutScope;
}


/**
 * A quick reply of the submitted template that opts out.
 * @export
 * @interface StopButtonChoice
 */
export interface StopButtonChoice {
    /**
     * Label of the quick reply.
     */
    label: string;
    /**
     * What a tap stops: `marketing` or `all` messages. Default: as before, else `marketing`.
     */
    scope?: OptOutScope | null | undefined;
}


/**
 * A quick reply of an existing template that opts out.
 * @export
 * @interface StopButtonInput
 */
export interface StopButtonInput {
    /**
     * Id or name of a number that has the template.
     */
    instance: string;
    /**
     * Label of the quick reply.
     */
    label: string;
    /**
     * Name of the template.
     */
    name: string;
    /**
     * What a tap stops: `marketing` or `all` messages. Default: as before, else `marketing`.
     */
    scope?: OptOutScope | null | undefined;
}


/**
 * A recipient who opted out.
 * @export
 * @interface Suppression
 */
export interface Suppression {
    /**
     * Time of the opt-out.
     */
    created_at: string;
    /**
     * With status 202: the numbers and nodes that have not confirmed the opt-out yet.
     */
    missing?: Array<string> | undefined;
    /**
     * Phone number, or the user id of a recipient who hides it.
     */
    phone_number: string;
    /**
     * Reason for the opt-out, for your records.
     */
    reason?: string | null | undefined;
    /**
     * What the recipient opted out of: `all` messages or `marketing` only.
     */
    scope: OptOutScope;
    /**
     * Origin of the opt-out: `api`, `dashboard` or `operator`; `reply` or `channel` if the
     * recipient chose it.
     */
    source: OptOutSource;
}


/**
 * A recipient who opts out.
 * @export
 * @interface SuppressionInput
 */
export interface SuppressionInput {
    /**
     * Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
     * country.
     */
    country?: string | null | undefined;
    /**
     * Phone number, or the user id of a recipient who hides it.
     */
    phone_number: string;
    /**
     * Reason for the opt-out, for your records.
     */
    reason?: string | null | undefined;
    /**
     * What the recipient opts out of: `all` messages (default) or `marketing` only.
     */
    scope?: OptOutScope | null | undefined;
}


/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface SuppressionPage
 */
export interface SuppressionPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Suppression>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface SuppressionPageResponse
 */
export interface SuppressionPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: SuppressionPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface SuppressionResponse
 */
export interface SuppressionResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Suppression;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The number whose templates to read again.
 * @export
 * @interface SyncTemplates
 */
export interface SyncTemplates {
    /**
     * Id or name of the number.
     */
    instance: string;
}
/**
 * A saved text: a message text with variables.
 * @export
 * @interface Template
 */
export interface Template {
    /**
     * Text of the message, with variables such as `{{name}}`.
     */
    content: string;
    /**
     * Time at which the saved text was created.
     */
    created_at: string;
    /**
     * Id of the saved text.
     */
    id: number;
    /**
     * `text`.
     */
    message_type: string;
    /**
     * Name of the saved text.
     */
    name: string;
    /**
     * Names of the variables.
     */
    variables: Array<string>;
}
/**
 * The edit of a template that you have read.
 * @export
 * @interface TemplateAcceptance
 */
export interface TemplateAcceptance {
    /**
     * The `version` in the campaign's `template_change`.
     */
    version: string;
}

/**
 * 
 * @export
 */
export const TemplateCategory = {
    Marketing: 'marketing',
    Utility: 'utility',
    Authentication: 'authentication',
} as const;
export type TemplateCategory = typeof TemplateCategory[keyof typeof TemplateCategory];

/**
 * An edit of the template since the campaign was created. The campaign sends nothing until you
 * accept it.
 * @export
 * @interface TemplateChange
 */
export interface TemplateChange {
    /**
     * The text that the template has now.
     */
    after: string;
    /**
     * The text that was reviewed, with a line for each part and each button.
     */
    before: string;
    /**
     * What to do.
     */
    cause: ErrorCause;
    /**
     * Whether the campaign starts or resumes when the edit is accepted.
     */
    continues: boolean;
    /**
     * Whether the values in the rows still fit the variables. If not, the edit cannot be accepted.
     */
    fits: boolean;
    /**
     * The translation that was edited, if the campaign has a `language_column`.
     */
    language?: string | null | undefined;
    /**
     * Identifies the new text in `POST /batches/{id}/accept-template`.
     */
    version: string;
}
/**
 * A saved text: a message text with variables.
 * @export
 * @interface TemplateInput
 */
export interface TemplateInput {
    /**
     * Text of the message. `{{name}}` inserts the value of the variable `name`.
     */
    content: string;
    /**
     * `text`.
     */
    message_type?: string | null | undefined;
    /**
     * Name of the saved text. Unique in the account.
     */
    name: string;
}
/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface TemplatePage
 */
export interface TemplatePage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Template>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface TemplatePageResponse
 */
export interface TemplatePageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: TemplatePage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface TemplateResponse
 */
export interface TemplateResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Template;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const TemplateStatus = {
    Approved: 'approved',
    Pending: 'pending',
    Rejected: 'rejected',
    Paused: 'paused',
    Disabled: 'disabled',
    Archived: 'archived',
} as const;
export type TemplateStatus = typeof TemplateStatus[keyof typeof TemplateStatus];

/**
 * A message of a test.
 * @export
 * @interface TestMessage
 */
export interface TestMessage {
    /**
     * Id of the message.
     */
    message_id: number;
    /**
     * Phone number in E.164 format, or user id.
     */
    recipient: string;
}
/**
 * A successful response.
 * @export
 * @interface TestMessageListResponse
 */
export interface TestMessageListResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Array<TestMessage>;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The rows of one time zone.
 * @export
 * @interface TimeZoneRows
 */
export interface TimeZoneRows {
    /**
     * `null` if the zone is open now, or at `start_at`.
     */
    opens_at?: string | null | undefined;
    /**
     * Number of rows.
     */
    rows: number;
    /**
     * An IANA name, or several with commas between them, which must all be open.
     */
    time_zone: string;
}
/**
 * The values and the file of the messages in one language.
 * @export
 * @interface TranslationValues
 */
export interface TranslationValues {
    /**
     * All parameters in Meta's own format, in place of `parameters`.
     */
    components?: Array<object> | null | undefined;
    /**
     * Meta's code of the translation, such as `ar`.
     */
    language: string;
    /**
     * The file of the header.
     */
    media?: MediaChoice | null | undefined;
    /**
     * Values for some or all variables. `{{column}}` inserts the value of a column.
     */
    parameters?: { [key: string]: string; } | null | undefined;
}
/**
 * The settings of a channel. Each belongs to one of `simulator`, `cloud` and `web`.
 * @export
 * @interface TransportSettings
 */
export interface TransportSettings {
    /**
     * Address (`host:port`) of a simulator process. Default: the simulator in the node.
     */
    address?: string | null | undefined;
    /**
     * Meta's id of the app.
     */
    app_id?: string | null | undefined;
    /**
     * `true` if the Meta app requires a proof of its secret in each request.
     */
    appsecret_proof?: string | null | undefined;
    /**
     * The same in 24 hours. Default: 50.
     */
    first_contacts_per_day?: string | null | undefined;
    /**
     * People without a chat to whom a linked phone writes in a minute. Default: 5.
     */
    first_contacts_per_minute?: string | null | undefined;
    /**
     * The `waba_id` of other numbers of the portfolio, whose daily limit this number shares.
     */
    limit_waba_id?: string | null | undefined;
    /**
     * `true` or `false`: whether marketing templates try Meta's Marketing Messages API first. By
     * default, they do from 13 April 2027.
     */
    marketing_messages?: string | null | undefined;
    /**
     * Meta's id of the Messaging account that every message is billed to.
     */
    messaging_account_id?: string | null | undefined;
    /**
     * Makes a simulator a linked phone, and says how its pairings end, such as `paired`.
     */
    pairing?: string | null | undefined;
    /**
     * Meta's id of the phone number.
     */
    phone_number_id?: string | null | undefined;
    /**
     * `true` if a linked phone stores the messages of its groups.
     */
    receive_groups?: string | null | undefined;
    /**
     * Script for the simulator in the node, as JSON text.
     */
    script?: string | null | undefined;
    /**
     * Meta's id of the Messaging account, formerly the WhatsApp Business account.
     */
    waba_id?: string | null | undefined;
}
/**
 * What a chat shows below its name.
 * @export
 * @interface TypingNotice
 */
export interface TypingNotice {
    /**
     * Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
     */
    country?: string | null | undefined;
    /**
     * Phone number, hidden id or group.
     */
    recipient: string;
    /**
     * `typing` (default), `recording` or `paused`.
     */
    state?: TypingState | null | undefined;
}



/**
 * 
 * @export
 */
export const TypingState = {
    Typing: 'typing',
    Recording: 'recording',
    Paused: 'paused',
} as const;
export type TypingState = typeof TypingState[keyof typeof TypingState];

/**
 * The filled cells of a column that are not the date or number which `only` asks for.
 * @export
 * @interface UncomparedCells
 */
export interface UncomparedCells {
    /**
     * Number of such cells.
     */
    cells: number;
    /**
     * Name of the column.
     */
    column: string;
    /**
     * The first different ones, at most 5.
     */
    examples: Array<string>;
}
/**
 * Progress of a campaign after an upload. The counts include earlier uploads.
 * @export
 * @interface UploadResult
 */
export interface UploadResult {
    /**
     * Columns that were read as consent.
     */
    consent_columns?: Array<string> | undefined;
    /**
     * Rows that were skipped because their recipient has an earlier row.
     */
    duplicates: number;
    /**
     * Rows of this upload in which a placeholder gets an empty value, by column.
     */
    empty_values?: { [key: string]: number; } | undefined;
    /**
     * Rows whose recipient the campaign excludes.
     */
    excluded?: number | undefined;
    /**
     * The first rows that this upload refused, at most 100.
     */
    first_refusals: Array<RefusedRow>;
    /**
     * Hidden or filtered rows that this upload left out. They are not among `rows_received`.
     */
    hidden?: number | undefined;
    /**
     * Rows of this upload that a column of consent or `only` left out, and other rows of the
     * people who said no. They are among `suppressed`.
     */
    left_out?: number | undefined;
    /**
     * Those of `suppressed` that lack consent by a column of the list or of their contact.
     */
    no_consent?: number | undefined;
    /**
     * Those of `suppressed` that do not meet `only`. That is no opt-out.
     */
    not_in_filter?: number | undefined;
    /**
     * All rows that this upload refused, counted by their cause. The most frequent comes first.
     */
    refusals?: Array<EqualRefusals> | undefined;
    /**
     * Rows that were refused because of errors.
     */
    refused: number;
    /**
     * Rows processed so far. Use this value as `from_row` to resume an upload.
     */
    rows_received: number;
    /**
     * Rows whose recipient opted out, has not consented, or is not in the filter.
     */
    suppressed: number;
    /**
     * Rows that became messages, without those that a later no of their person has skipped.
     */
    taken: number;
    /**
     * The cells that `only` could not compare, by column. Their rows are not in the filter.
     */
    uncompared?: Array<UncomparedCells> | undefined;
}
/**
 * A successful response.
 * @export
 * @interface UploadResultResponse
 */
export interface UploadResultResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: UploadResult;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * A user.
 * @export
 * @interface User
 */
export interface User {
    /**
     * Email address of the user.
     */
    email: string;
    /**
     * Id of the user.
     */
    id: number;
    /**
     * Name of the user.
     */
    name: string;
}
/**
 * A value of a column, and how often it occurs.
 * @export
 * @interface ValueCount
 */
export interface ValueCount {
    /**
     * Rows that a condition with `=` and this value selects.
     */
    rows: number;
    /**
     * The text of the cells, or one of their tags. A date has no time.
     */
    value: string;
}
/**
 * The vote of one person.
 * @export
 * @interface Voter
 */
export interface Voter {
    /**
     * The options that they chose.
     */
    options: Array<string>;
    /**
     * The person who voted.
     */
    sender: InboundSender;
    /**
     * Time of the vote.
     */
    voted_at: string;
}
/**
 * The present result of a poll.
 * @export
 * @interface Votes
 */
export interface Votes {
    /**
     * All options, in the order of the poll.
     */
    options: Array<OptionVotes>;
    /**
     * The latest vote of each person, newest first.
     */
    voters: Array<Voter>;
}
/**
 * A successful response.
 * @export
 * @interface VotesResponse
 */
export interface VotesResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Votes;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * What messages wait for.
 * @export
 * @interface Wait
 */
export interface Wait {
    /**
     * Stable code of the exact cause, such as `daily_limit`. `hold` has its subject.
     */
    cause?: WaitCause | null | undefined;
    /**
     * The restriction, if `reason` is `restricted`.
     */
    hold?: Hold | null | undefined;
    /**
     * The reason as a sentence for people.
     */
    message: string;
    /**
     * Stable code of the reason.
     */
    reason: WaitReason;
    /**
     * What you can do, if the wait does not end by itself.
     */
    remedy?: string | null | undefined;
    /**
     * Whether the node itself sends nothing: its disk is full, or messages have been due for a
     * minute and it knows no reason.
     */
    stalled: boolean;
    /**
     * When the wait ends, or when sending is tried again. `null` if that is not known.
     */
    until?: string | null | undefined;
}



/**
 * 
 * @export
 */
export const WaitCause = {
    Pace: 'pace',
    BatchRate: 'batch_rate',
    Slowed: 'slowed',
    Order: 'order',
    Offline: 'offline',
    Outage: 'outage',
    Unanswered: 'unanswered',
    AnswerLost: 'answer_lost',
    Cap: 'cap',
    CapUnread: 'cap_unread',
    DailyLimit: 'daily_limit',
    Schedule: 'schedule',
    SendingHours: 'sending_hours',
    Paused: 'paused',
    AwaitsHistory: 'awaits_history',
    OtherNumber: 'other_number',
    UnconfirmedNumber: 'unconfirmed_number',
    Restricted: 'restricted',
    Stalled: 'stalled',
    AudienceCheck: 'audience_check',
    ClockJump: 'clock_jump',
    RecipientsMissing: 'recipients_missing',
    ValuesInvalid: 'values_invalid',
    ContactsUnread: 'contacts_unread',
    Migration: 'migration',
    DiskFull: 'disk_full',
    CallbacksStopped: 'callbacks_stopped',
    Database: 'database',
    Node: 'node',
    Retry: 'retry',
    CallbackRepeats: 'callback_repeats',
} as const;
export type WaitCause = typeof WaitCause[keyof typeof WaitCause];


/**
 * 
 * @export
 */
export const WaitReason = {
    Pace: 'pace',
    Order: 'order',
    Offline: 'offline',
    Cap: 'cap',
    Schedule: 'schedule',
    Paused: 'paused',
    Restricted: 'restricted',
    SendingHours: 'sending_hours',
} as const;
export type WaitReason = typeof WaitReason[keyof typeof WaitReason];


/**
 * 
 * @export
 */
export const WarningKind = {
    BanScheduled: 'ban_scheduled',
    PolicyViolation: 'policy_violation',
    NumberQuality: 'number_quality',
    TemplateQuality: 'template_quality',
    AccountAlert: 'account_alert',
    TemplateCategory: 'template_category',
    TemplateStopped: 'template_stopped',
    UtilityRestriction: 'utility_restriction',
    Offboarded: 'offboarded',
    UnknownNotice: 'unknown_notice',
    TokenEnds: 'token_ends',
    CallbacksMissing: 'callbacks_missing',
} as const;
export type WarningKind = typeof WarningKind[keyof typeof WarningKind];

/**
 * A URL that gets the events of the account.
 * @export
 * @interface Webhook
 */
export interface Webhook {
    /**
     * Whether 302 and 303 count as delivered, as Google Apps Script answers. They are not followed.
     */
    accept_redirects?: boolean | undefined;
    /**
     * For the format `meta`: whether the URL also gets Meta's other changes, such as echoes.
     */
    all_changes?: boolean | undefined;
    /**
     * Age in seconds of the oldest event that waits for its first answer. 0 if there is none.
     */
    behind_seconds?: number | undefined;
    /**
     * Number of posts that the URL may get at the same time now. It follows the response time.
     * `null` if the webhook is not running.
     */
    concurrency?: number | null | undefined;
    /**
     * Time at which the webhook was created.
     */
    created_at: string;
    /**
     * Why the webhook is disabled: `requested`, `gone` (the URL answered with status 410) or
     * `failing` (nothing arrived for five days).
     */
    disabled_reason?: DisabledReason | null | undefined;
    /**
     * Whether events are sent now.
     */
    enabled: boolean;
    /**
     * Types of the events that the URL gets. Empty means all.
     */
    events: Array<EventType>;
    /**
     * Maximum number of events in a post.
     */
    events_per_post?: number | undefined;
    /**
     * Time of the first failure since the last success.
     */
    failing_since?: string | null | undefined;
    /**
     * Format of the posts: `zajil` or `meta`.
     */
    format?: WebhookFormat | undefined;
    /**
     * Your own headers. Their values are secret, so they are shown as asterisks.
     */
    headers: { [key: string]: string; };
    /**
     * Id of the webhook.
     */
    id: number;
    /**
     * Ids of the numbers whose events the URL gets. Empty means all. Events that concern no
     * single number are always sent.
     */
    instances: Array<number>;
    /**
     * Last attempt that failed. `null` once every event that failed is delivered.
     */
    last_failure?: DeliveryAttempt | null | undefined;
    /**
     * Last period whose events the URL may have missed. `null` if there was none.
     */
    last_gap?: WebhookGap | null | undefined;
    /**
     * Earliest time of the next attempt. `null` if no event waits.
     */
    next_attempt_at?: string | null | undefined;
    /**
     * Time of the oldest event that the URL has not accepted yet.
     */
    oldest_undelivered_at?: string | null | undefined;
    /**
     * Secret that signs the events. Only shown when the webhook is created and when the secret is
     * rotated.
     */
    secret?: string | null | undefined;
    /**
     * Whether the statuses of the messages of campaigns are left out.
     */
    skip_batch_statuses?: boolean | undefined;
    /**
     * Statuses of messages that the URL gets: `each`, `final` (all but `sent`) or `none`.
     */
    statuses: StatusEvents;
    /**
     * Number of events that the URL has not accepted yet, tried or not. Those that were not tried
     * are counted up to 1,000.
     */
    undelivered: number;
    /**
     * Whether there may be more events than `undelivered`.
     */
    undelivered_capped: boolean;
    /**
     * URL to which events are posted.
     */
    url: string;
    /**
     * Number of events that failed and wait to be sent again.
     */
    waiting: number;
}


/**
 * Fields of a webhook to change.
 * @export
 * @interface WebhookChange
 */
export interface WebhookChange {
    /**
     * Whether 302 and 303 count as delivered, as Google Apps Script answers. They are not
     * followed.
     */
    accept_redirects?: boolean | null | undefined;
    /**
     * For the format `meta`: whether Meta's other changes are sent too, such as echoes, calls,
     * `played`, the statuses of templates, and those of messages that Zajil did not send.
     */
    all_changes?: boolean | null | undefined;
    /**
     * `false` stops the events. `true` sends what has happened meanwhile, up to 7 days, and all
     * later events.
     */
    enabled?: boolean | null | undefined;
    /**
     * Types of the events. An empty list means all.
     */
    events?: Array<EventType> | null | undefined;
    /**
     * Maximum number of events in a post, from 1 to 100. With more than 1, every
     * body has the type `events`, and `data.events` is a list of events.
     */
    events_per_post?: number | null | undefined;
    /**
     * Headers that every post gets. They replace all earlier ones.
     */
    headers?: { [key: string]: string; } | null | undefined;
    /**
     * Ids or names of the numbers whose events are sent. An empty list means all.
     */
    instances?: Array<string> | null | undefined;
    /**
     * Whether the statuses of the messages of campaigns are left out.
     */
    skip_batch_statuses?: boolean | null | undefined;
    /**
     * Statuses of messages that are sent: `each`, `final` (all but `sent`) or `none`.
     */
    statuses?: StatusEvents | null | undefined;
    /**
     * URL to which events are posted.
     */
    url?: string | null | undefined;
    /**
     * For the format `meta`: the URL must now answer Meta's challenge with this token. It is
     * not stored.
     */
    verify_token?: string | null | undefined;
}


/**
 * An event, and the attempts to post it.
 * @export
 * @interface WebhookDelivery
 */
export interface WebhookDelivery {
    /**
     * Attempts to post the event, newest first.
     */
    attempts: Array<DeliveryAttempt>;
    /**
     * Type of the event.
     */
    event: EventType;
    /**
     * Pass this as `delivery_id` to send the event again.
     */
    id: string;
    /**
     * Id of the message that the event concerns.
     */
    message_id?: number | null | undefined;
    /**
     * Earliest time of the next attempt.
     */
    next_attempt_at?: string | null | undefined;
    /**
     * Whether this is a post that `all_changes` has added. Such a post has no type of its own, so
     * its `event` is `message.received`.
     */
    other_change?: boolean | undefined;
    /**
     * Result of the last attempt: `delivered`, `failed` (there will be another one), `given_up` or
     * `gone` (the URL answered with status 410).
     */
    result: DeliveryResult;
    /**
     * Value of the header `webhook-id`.
     */
    webhook_id: string;
}


/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface WebhookDeliveryPage
 */
export interface WebhookDeliveryPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<WebhookDelivery>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface WebhookDeliveryPageResponse
 */
export interface WebhookDeliveryPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: WebhookDeliveryPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}

/**
 * 
 * @export
 */
export const WebhookFormat = {
    Zajil: 'zajil',
    Meta: 'meta',
} as const;
export type WebhookFormat = typeof WebhookFormat[keyof typeof WebhookFormat];

/**
 * A period whose events the webhook may not have got, because they were older than 7 days.
 * @export
 * @interface WebhookGap
 */
export interface WebhookGap {
    /**
     * Start of the period.
     */
    since: string;
    /**
     * End of the period.
     */
    until: string;
}
/**
 * A webhook to create.
 * @export
 * @interface WebhookInput
 */
export interface WebhookInput {
    /**
     * Whether 302 and 303 count as delivered, as Google Apps Script answers. They are not
     * followed.
     */
    accept_redirects?: boolean | null | undefined;
    /**
     * For the format `meta`: whether Meta's other changes are sent too, such as echoes, calls,
     * `played`, the statuses of templates, and those of messages that Zajil did not send.
     * The filters `events` and `statuses` do not apply to these posts, whose `webhook-id`
     * header starts with `change-`.
     */
    all_changes?: boolean | null | undefined;
    /**
     * Whether events are sent now. Default: `true`. A webhook that is enabled later also gets
     * what has happened since its creation, up to 7 days.
     */
    enabled?: boolean | null | undefined;
    /**
     * Types of the events. Default: all.
     */
    events?: Array<EventType> | null | undefined;
    /**
     * Maximum number of events in a post, from 1 to 100. Default: 1. With more than 1, every
     * body has the type `events`, and `data.events` is a list of events.
     */
    events_per_post?: number | null | undefined;
    /**
     * `zajil` (default), or `meta` for inbound messages and statuses as the Cloud API posts
     * them. It cannot be changed later.
     */
    format?: WebhookFormat | null | undefined;
    /**
     * Headers that every post gets, such as `Authorization`. They are encrypted and never
     * returned.
     */
    headers?: { [key: string]: string; } | null | undefined;
    /**
     * Ids or names of the numbers whose events are sent. Default: all.
     */
    instances?: Array<string> | null | undefined;
    /**
     * Whether the statuses of the messages of campaigns are left out.
     */
    skip_batch_statuses?: boolean | null | undefined;
    /**
     * Statuses of messages that are sent: `each` (default), `final` (all but `sent`) or `none`.
     */
    statuses?: StatusEvents | null | undefined;
    /**
     * URL to which events are posted, with `https` or `http`. An address in a private network
     * needs the setting `webhooks.allow_networks` of the node.
     */
    url: string;
    /**
     * For the format `meta`: the URL must now answer Meta's challenge with this token. It is
     * not stored.
     */
    verify_token?: string | null | undefined;
}


/**
 * A page of a list, in the format of Laravel's paginator.
 * @export
 * @interface WebhookPage
 */
export interface WebhookPage {
    /**
     * Number of this page.
     */
    current_page: number;
    /**
     * Entries of this page.
     */
    data: Array<Webhook>;
    /**
     * URL of the first page.
     */
    first_page_url: string;
    /**
     * Position of the first entry of this page in the whole list, from 1.
     */
    from?: number | null | undefined;
    /**
     * Number of the last page.
     */
    last_page: number;
    /**
     * URL of the last page.
     */
    last_page_url: string;
    /**
     * Links to other pages, for display.
     */
    links: Array<PageLink>;
    /**
     * Pass this as `cursor` to get the next page. Cost does not grow with the page number.
     */
    next_cursor?: string | null | undefined;
    /**
     * URL of the next page.
     */
    next_page_url?: string | null | undefined;
    /**
     * URL of the list, without a query.
     */
    path: string;
    /**
     * Maximum number of entries on a page.
     */
    per_page: number;
    /**
     * URL of the previous page.
     */
    prev_page_url?: string | null | undefined;
    /**
     * Position of the last entry of this page in the whole list.
     */
    to?: number | null | undefined;
    /**
     * Number of entries on all pages.
     */
    total: number;
    /**
     * `true` if more entries match than `total` says.
     */
    total_capped?: boolean | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface WebhookPageResponse
 */
export interface WebhookPageResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: WebhookPage;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The events to send again. Set one of the fields.
 * @export
 * @interface WebhookResend
 */
export interface WebhookResend {
    /**
     * Id of a delivery: sends its event again.
     */
    delivery_id?: string | null | undefined;
    /**
     * Sends everything since this time again (RFC 3339), at most the last 7 days.
     */
    since?: string | null | undefined;
}
/**
 * A successful response.
 * @export
 * @interface WebhookResponse
 */
export interface WebhookResponse {
    /**
     * The first 50 warnings, with codes.
     */
    causes?: Array<ErrorCause> | undefined;
    /**
     * 
     */
    data: Webhook;
    /**
     * Result as a sentence for people.
     */
    message?: string | null | undefined;
    /**
     * Always `true`.
     */
    success: boolean;
    /**
     * Fields that were ignored, and other warnings.
     */
    warnings?: Array<string> | null | undefined;
}
/**
 * The event to send.
 * @export
 * @interface WebhookTest
 */
export interface WebhookTest {
    /**
     * Type of the event. Default: `endpoint.test`.
     */
    event?: EventType | null | undefined;
}



/**
 * 
 * @export
 */
export const Weekday = {
    Sun: 'sun',
    Mon: 'mon',
    Tue: 'tue',
    Wed: 'wed',
    Thu: 'thu',
    Fri: 'fri',
    Sat: 'sat',
} as const;
export type Weekday = typeof Weekday[keyof typeof Weekday];

