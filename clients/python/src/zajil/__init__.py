"""Client of Zajil, which delivers WhatsApp messages."""

from standardwebhooks import WebhookVerificationError as WebhookVerificationError

from zajil.async_client import AsyncClient as AsyncClient
from zajil.client import Client as Client
from zajil.errors import NoResponseError as NoResponseError
from zajil.errors import ZajilError as ZajilError
from zajil.errors import ZajilWarning as ZajilWarning
from zajil.generated import *
from zajil.generated.dictionaries import *
from zajil.webhooks import WebhookEvent as WebhookEvent
from zajil.webhooks import verify_event as verify_event
from zajil.webhooks import verify_webhook as verify_webhook

__version__ = "0.6.0"
