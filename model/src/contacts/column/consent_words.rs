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
         consent revoked, no marketing, \
         do not contact, don't contact, do not message, do not \
         text, do not SMS, do not WhatsApp, do not send, do not disturb, DNC, DND, blacklist, \
         blacklisted, blocklist, blocklisted, suppressed, no contactar, no molestar, dado de \
         baja, dada de baja, desuscrito, desuscrita, lista negra, não contatar, não contactar, não perturbe, não \
         enviar, descadastrado, descadastrada, descadastro, désabonné, désabonnée, désinscrit, \
         désinscrite, ne pas contacter, abgemeldet, \
         Werbesperre, nicht kontaktieren, disiscritto, non contattare, afgemeld, abonelikten \
         çıktı, kara liste, berhenti berlangganan, jangan hubungi, отписался, отписан, \
         отписка, не беспокоить, إلغاء الاشتراك, ألغى الاشتراك, عدم الإزعاج, عدم التواصل, عدم \
         الاتصال, ملغي الاشتراك",
    )
});

/// What Klaviyo and Omnisend write for a person who has neither agreed nor opted out. As a tag or
/// under a name such as `Opt-out`, they count like the other words of [`OPT_OUT`].
pub(super) static NEVER_ASKED: LazyLock<Words> =
    LazyLock::new(|| Words::new("never subscribed, non-subscribed, never asked"));

/// What HubSpot calls a contact for whom the sender does not pay. The person has refused nothing.
pub(super) static NOT_FOR_MARKETING: LazyLock<Words> =
    LazyLock::new(|| Words::new("non-marketing contact"));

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

/// With [`MARKETING`] and [`WHATSAPP`], the parts of a name that asks whether a person wants messages.
pub(super) static CONTACTING: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "offer, newsletter, message, messaging, allow contact, contact you, contact me, be contacted, being \
         contacted, oferta, boletín, mensaje, contactar, contactad, contactemos, promoções, \
         mensagem, mensagens, contatar, contatad, entrar em contato, offre, infolettre, vous \
         contacter, me contacter, être contacté, Angebot, Nachricht, kontaktier, messaggi, \
         contattar, contattat, aanbieding, nieuwsbrief, berichten, kampanya, teklif, bülten, mesaj, \
         iletişime geç, penawaran, buletin, menghubungi, dihubungi, menerima pesan, рассылк, акции, \
         предложения, сообщени, связаться, عروض, تسويق, ترويج, نشرة, رسائل, مراسل, تواصل مع, \
         واتس, آفر, پیغام, ऑफ़र, ऑफर, संदेश",
    )
});

/// With [`OPT_OUT`], the parts of a name under which a no may be the answer that wants messages.
pub(super) static STOPPING: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "stop, hide, hidden, disallow, block, cancel, mute, pause, disable, exclude, remove, refuse, decline, reject, \
         suppress, do not, don't, not want, not receive, not to, never, no offers, no promo, \
         no newsletter, no messages, de baja, dejar de, no quier, no dese, no recibir, bloque, \
         parar de, não quer, não desej, não receb, désabonn, désinscri, arrêt, ne pas, ne plus, \
         abmeld, abbestell, kein, sperr, disiscri, blocca, afmeld, iptal, durdur, engelle, \
         istemiyor, berhenti, jangan, blokir, отпис, отказ, не получать, إيقاف, وقف, إلغاء, حظر, \
         عدم, رفض, لا أرغب, لا ترغب, لا أريد, لا تريد, بند کر, बंद, geen nieuwsbrief, \
         geen aanbieding, geen bericht",
    )
});

/// Names under which `0` is more likely a count than a no.
pub(super) static COUNTABLE: LazyLock<Words> = LazyLock::new(|| {
    Words::new("message, messages, WhatsApp messages, campaign, campaigns, broadcasts, الرسائل")
});

/// As in `Messages sent`, which records something and asks nothing.
pub(super) static RECORDS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "sent, received, delivered, read, unread, opened, clicked, used, redeemed, count, total, \
         number, last, code, id, applied, gift, عدد",
    )
});

/// Tools for WhatsApp call their batches broadcasts or campaigns.
pub(super) static WHATSAPP: LazyLock<Words> =
    LazyLock::new(|| Words::new("WhatsApp, واتساب, broadcast, allow campaign"));

/// Parts of the names of columns that are about text messages.
pub(super) static SMS: LazyLock<Words> = LazyLock::new(|| Words::new("SMS, text, نصية, смс, 短信"));

pub(super) static EMAIL: LazyLock<Words> =
    LazyLock::new(|| Words::new("mail, correo, courriel, بريد إلكتروني, البريد الإلكتروني"));

/// Some tools list in one cell what a person has agreed to.
pub(super) static MEDIA: LazyLock<Words> =
    LazyLock::new(|| Words::new("WhatsApp, SMS, email, web, mobile, push, direct mail"));

/// As in `Unsubscribed at`.
pub(super) static TIMES: LazyLock<Words> =
    LazyLock::new(|| Words::new("at, on, date, time, timestamp, fecha, data, am"));

/// Names of columns that can have any state, also that of an order.
pub(super) static STATUS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "status, state, subscription, estado, estatus, situação, statut, stato, durum, \
         статус, الحالة, حالة الاشتراك",
    )
});

/// Words that other tools put around the names of their custom fields. They are tried before
/// [`QUALIFIERS`], so a qualifier that begins with one of them is repeated here.
pub(super) static FIELDS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "custom, customer, field, fields, property, properties, attribute, attributes, cf, hs, \
         by, via, list, texts, promos, alerts, notifications, رسائل",
    )
});

/// Names under which "yes" stops marketing, and statuses that do. The word "block" is not among
/// them, because it is also a part of an address.
pub(super) static BLOCKED: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "blocked, banned, stopped, non-marketing contact, \
         block WhatsApp, WhatsApp block, block SMS, block messages, \
         block marketing, block broadcast, stop WhatsApp, stop SMS, stop messages, stop marketing, \
         stop promotions, baja, bloqueado, bloqueada, bloquear, bloqué, bloquée, gesperrt, \
         bloccato, geblokkeerd, \
         engellendi, diblokir, заблокирован, محظور, حظر, موقوف, إيقاف الرسائل",
    )
});

/// Tags and cells that stop marketing in any column, as those of [`OPT_OUT`] do.
pub(super) static STOP_MARKS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "stop, stopped, no WhatsApp, no SMS, no messages, no promotions, no offers, descadastrar, \
         no consent, blocked, non-marketing contact, غير مشترك, إيقاف الرسائل",
    )
});

/// As in the tags `whatsapp-opt-out` and `Unsubscribed from SMS`.
pub(super) static AROUND_STOP_MARKS: LazyLock<Words> =
    LazyLock::new(|| Words::new("WhatsApp, WA, SMS, marketing, promotions, messages, from, of"));

/// Statuses and answers that are neither consent nor a refusal.
pub(super) static UNDECIDED: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "pending, unconfirmed, inactive, disabled, cleaned, archived, checked, unchecked, maybe, \
         pendiente, pendente, inactivo, inativo, inactif, en attente, inaktiv, ausstehend, \
         غير نشط, قيد الانتظار",
    )
});

/// Words that make a refusal of a longer answer, such as "Do not allow".
pub(super) static NEGATIONS: LazyLock<Words> =
    LazyLock::new(|| Words::new("not, don't, nope, nicht"));

/// Parts of names that ask for consent without a question mark.
pub(super) static TOPICS: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "offers, newsletter, ofertas, offres, Angebote, offerte, kampanya, zgoda, العروض, هل ترغب",
    )
});

/// Parts of longer answers, such as "I do not agree".
pub(super) static AGREEMENT: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "agree, accept, decline, consent, subscrib, opt in, opted, opt out, acepto, quiero, \
         suscri, aceito, concordo, autorizo, quero, inscrit, abonné, einverstanden, angemeldet, \
         setuju, kabul, соглас, подписан, أوافق, موافق, أرغب, مشترك, 同意",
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
         vero, evet, doğru, ya, benar, да, истина, نعم, صحيح, ہاں, بله, हाँ, हां, \
         tak, da, igen, kyllä, ναι, так, כן, ndiyo, iya, ใช่, হ্যাঁ, 是, はい, 예",
    )
});

pub(super) static NO: LazyLock<Words> = LazyLock::new(|| {
    Words::new(
        "no, n, false, f, off, não, falso, non, faux, nein, falsch, nee, onwaar, hayır, \
         yanlış, tidak, salah, нет, ложь, لا, خطأ, نہیں, خیر, नहीं, nie, nej, nei, nem, όχι, ні, \
         לא, hapana, không, ไม่, না, 否, いいえ, 아니요",
    )
});
