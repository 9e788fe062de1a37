//! Templates that the simulated account has from the start.

use serde_json::{Value, json};

/// Returns the templates in Meta's format, without ids.
pub(super) fn templates() -> [Value; 11] {
    [
        json!({
            "name": "autumn_offer", "language": "en_US", "category": "MARKETING",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "Hello {{1}}, everything in our shop is {{2}} off this week."},
                {"type": "FOOTER", "text": "You get this because you asked for offers."},
                {"type": "BUTTONS", "buttons": [{"type": "QUICK_REPLY", "text": "Stop offers"}]},
            ],
        }),
        json!({
            "name": "parcel_shipped", "language": "en_US", "category": "UTILITY",
            "status": "APPROVED", "parameter_format": "NAMED",
            "components": [
                {"type": "BODY", "text": "Hello {{customer_name}}, parcel {{parcel}} is on its way."},
                {"type": "BUTTONS", "buttons": [
                    {"type": "URL", "text": "Track", "url": "https://shop.example/parcels/{{1}}"},
                ]},
            ],
        }),
        json!({
            "name": "login_code", "language": "en_US", "category": "AUTHENTICATION",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "*{{1}}* is your verification code."},
                {"type": "BUTTONS", "buttons": [
                    {"type": "URL", "text": "Copy code", "url": "https://shop.example/code/{{1}}"},
                ]},
            ],
        }),
        json!({
            "name": "appointment", "language": "ar", "category": "UTILITY",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "مرحبا {{1}}، موعدك يوم {{2}} مؤكد."},
            ],
        }),
        json!({
            "name": "new_catalogue", "language": "en_US", "category": "MARKETING",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "HEADER", "format": "IMAGE"},
                {"type": "BODY", "text": "Our new catalogue is out."},
                {"type": "BUTTONS", "buttons": [{"type": "QUICK_REPLY", "text": "Stop offers"}]},
            ],
        }),
        json!({
            "name": "flash_sale", "language": "en_US", "category": "MARKETING",
            "status": "PAUSED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "Only today: {{1}} at half the price."},
            ],
        }),
        json!({
            "name": "shop_opening", "language": "en_US", "category": "MARKETING",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "HEADER", "format": "LOCATION"},
                {"type": "BODY", "text": "We open on {{1}}. The first cup is free."},
                {"type": "BUTTONS", "buttons": [{"type": "COPY_CODE", "text": "Copy offer code"}]},
            ],
        }),
        json!({
            "name": "new_dresses", "language": "en_US", "category": "MARKETING",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "Our new dresses are here."},
                {"type": "CAROUSEL", "cards": [
                    {"components": [{"type": "HEADER", "format": "IMAGE"}]},
                    {"components": [{"type": "HEADER", "format": "IMAGE"}]},
                ]},
            ],
        }),
        json!({
            "name": "hello_world", "language": "en_US", "category": "UTILITY",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [{"type": "BODY", "text": "Hello from a test number."}],
        }),
        json!({
            "name": "winter_offer", "language": "en_US", "category": "MARKETING",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "Hello {{1}}, our winter collection is {{2}} off this week."},
                {"type": "BUTTONS", "buttons": [
                    {"type": "QUICK_REPLY", "text": "Show me"},
                    {"type": "QUICK_REPLY", "text": "Stop offers"},
                ]},
            ],
        }),
        json!({
            "name": "winter_offer", "language": "ar", "category": "MARKETING",
            "status": "APPROVED", "parameter_format": "POSITIONAL",
            "components": [
                {"type": "BODY", "text": "مرحباً {{1}}، خصم {{2}} على تشكيلة الشتاء هذا الأسبوع."},
                {"type": "BUTTONS", "buttons": [
                    {"type": "QUICK_REPLY", "text": "أرني العروض"},
                    {"type": "QUICK_REPLY", "text": "إيقاف العروض"},
                ]},
            ],
        }),
    ]
}
