"""Client of Zajil, which delivers WhatsApp messages."""

from typing import TYPE_CHECKING

from standardwebhooks import WebhookVerificationError as WebhookVerificationError

from zajil import deferred, generated
from zajil.async_client import AsyncClient as AsyncClient
from zajil.client import Client as Client
from zajil.errors import NoResponseError as NoResponseError
from zajil.errors import ZajilError as ZajilError
from zajil.errors import ZajilWarning as ZajilWarning
from zajil.generated.resources import DICTIONARIES as _DICTIONARIES
from zajil.webhooks import WebhookEvent as WebhookEvent
from zajil.webhooks import verify_event as verify_event
from zajil.webhooks import verify_webhook as verify_webhook

if TYPE_CHECKING:
    from zajil.generated import *
    from zajil.generated.dictionaries import *

deferred.import_on_use(
    globals(),
    dict.fromkeys(generated.__all__, "zajil.generated")
    | dict.fromkeys(_DICTIONARIES, "zajil.generated.dictionaries"),
)

__version__ = "0.9.0"
