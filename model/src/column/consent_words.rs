//! Words in the names and cells of columns of consent.

use std::sync::LazyLock;

use super::Words;

/// Names under which "yes" allows messages.
pub(super) static OPT_IN: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "opt in, opted in, opted, consent, consented, subscribed, accepts marketing, accepts \
         SMS, accepts WhatsApp, accept marketing, allow broadcast, allow campaign, allow \
         marketing, allow SMS, allow WhatsApp, marketing allowed, marketing permission, \
         permission to contact, can contact, may contact, OK to contact, contactable, \
         marketable, consentimiento, suscrito, acepta marketing, acepta WhatsApp, \
         consentimento, aceita marketing, aceita WhatsApp, aceita receber, consentement, \
         Einwilligung, Werbeeinwilligung, consenso, toestemming, pazarlama izni, iletişim \
         izni, WhatsApp izni, SMS izni, persetujuan, согласие, موافقة, الموافقة, رضامندی, \
         सहमति",
    )
});

/// Names under which "yes" forbids messages, and cells that forbid them under any name.
pub(super) static OPT_OUT: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "opt out, opted out, unsubscribe, unsubscribed, unsub, not subscribed, \
         non-subscribed, never subscribed, not opted in, no consent, consent withdrawn, \
         consent revoked, no marketing, non-marketing contact, \
         do not contact, don't contact, do not message, do not \
         text, do not SMS, do not WhatsApp, do not send, do not disturb, DNC, DND, blacklist, \
         blacklisted, blocklist, blocklisted, suppressed, no contactar, no molestar, dado de \
         baja, desuscrito, lista negra, não contatar, não contactar, não perturbe, não \
         enviar, descadastrado, désabonné, désinscrit, ne pas contacter, abgemeldet, \
         Werbesperre, nicht kontaktieren, disiscritto, non contattare, afgemeld, abonelikten \
         çıktı, kara liste, berhenti berlangganan, jangan hubungi, отписался, отписан, \
         отписка, не беспокоить, إلغاء الاشتراك, ألغى الاشتراك, عدم الإزعاج, عدم التواصل, عدم \
         الاتصال",
    )
});

/// Words that do not change what a name means.
pub(super) static QUALIFIERS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "WhatsApp, WA, SMS, text, phone, mobile, messages, message, messaging, \
         communications, communication, contact, customer, user, subscriber, subscription, \
         status, state, flag, given, GDPR, LGPD, global, double, all, is, has, of, from, for, \
         to, receive, yes/no, y/n, de, para, mensajes, mensagens, на, على, واتساب, الرسائل",
    )
});

/// Words that limit a column to marketing.
pub(super) static MARKETING: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "marketing, promotions, promotional, promo, offers, campaigns, campaign, broadcast, \
         publicidad, Werbung, Werbe, pazarlama, рассылку, التسويق, التسويقية",
    )
});

/// Tools for WhatsApp call their batches broadcasts or campaigns.
pub(super) static WHATSAPP: LazyLock<Words> =
    LazyLock::new(|| Words::new("WhatsApp, واتساب, broadcast, allow campaign"));

/// Some tools list in one cell what a person has agreed to.
pub(super) static MEDIA: LazyLock<Words> =
    LazyLock::new(|| Words::new("WhatsApp, SMS, email, web, mobile, push, direct mail"));

/// As in `Unsubscribed at`.
pub(super) static TIMES: LazyLock<Words> =
    LazyLock::new(|| Words::new("at, on, date, time, timestamp"));

/// Names of columns that can have any state, also that of an order.
pub(super) static STATUS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "status, state, subscription, estado, estatus, situação, statut, stato, durum, \
         статус, الحالة, حالة الاشتراك",
    )
});

/// Names under which "no" may forbid messages.
pub(super) static PERHAPS_OPT_IN: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "marketing, newsletter, subscribe, subscription, permission, GDPR, LGPD, accepts, \
         acepta, aceita, autoriza, inscrito, iscritto, abonné, Zustimmung, berlangganan, \
         izin, onay, подписка, مشترك, اشتراك",
    )
});

/// Names under which "yes" may forbid messages, and states that may.
pub(super) static PERHAPS_OPT_OUT: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "blocked, banned, stop, stopped, cleaned, do not, baja, bloqueado, bloqué, gesperrt, \
         محظور, غير مشترك",
    )
});

/// Cells that allow messages under any name.
pub(super) static SUBSCRIBED: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "subscribed, opt in, opted in, consented, suscrito, inscrito, iscritto, abonné, \
         marketing contact, angemeldet, berlangganan, подписан, مشترك",
    )
});

/// States of a person who gets messages, but also of an opt-out that is in force.
pub(super) static ACTIVE: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "active, enabled, confirmed, granted, given, accepted, agreed, allowed, activo, \
         ativo, actif, attivo, aktiv, aktif, активен, نشط, موافق",
    )
});

/// Answers to a request for consent.
pub(super) static DECLINED: LazyLock<Words> = LazyLock::new(|| {
    Words::new("declined, denied, refused, rejected, revoked, withdrawn, stop, غير موافق")
});

/// Includes how spreadsheets write a true value.
pub(super) static YES: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "yes, y, true, t, on, sí, sim, s, verdadero, verdadeiro, oui, vrai, ja, wahr, waar, \
         vero, evet, doğru, ya, benar, да, истина, نعم, صحيح, ہاں, بله, हाँ, हां",
    )
});

pub(super) static NO: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "no, n, false, f, off, não, falso, non, faux, nein, falsch, nee, onwaar, hayır, \
         yanlış, tidak, salah, нет, ложь, لا, خطأ, نہیں, خیر, नहीं",
    )
});
