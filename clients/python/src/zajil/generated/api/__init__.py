# flake8: noqa

# import apis into api package
from zajil.generated.api.batches_api import BatchesApi
from zajil.generated.api.contacts_api import ContactsApi
from zajil.generated.api.general_api import GeneralApi
from zajil.generated.api.instances_api import InstancesApi
from zajil.generated.api.media_api import MediaApi
from zajil.generated.api.messages_api import MessagesApi
from zajil.generated.api.people_api import PeopleApi
from zajil.generated.api.suppressions_api import SuppressionsApi
from zajil.generated.api.templates_api import TemplatesApi
from zajil.generated.api.webhooks_api import WebhooksApi

