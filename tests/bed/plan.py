"""The machines, numbers and people of the bed, on which the load and the report agree."""

from enum import IntEnum

NODES = (1, 2, 3)

# The address of the machine that runs world.py.
WORLD = "10.77.0.20"

# The ids of the phone numbers at Meta. With twelve, each node almost certainly owns one.
NUMBERS = [str(200_000_000_000_100 + index) for index in range(12)]

WABA = "100000000000001"
APP = "300000000000003"
APP_SECRET = "made-up-secret"

# Marketing messages that one person may get.
MARKETING_CAP = 3

# The tags of the messages. A message carries its tag as the parameter of its template, and no
# person may get the same tag twice. Each further campaign has a tag of its own.
SINGLE = "single"
LONG = "long"

# The fields of a contact are this column, which each change gives a new value, and one field for
# each group. That field has the value MEMBER, or is empty.
STAMP = "Stamp"
MEMBER = "member"


class Audience(IntEnum):
    """The kinds of recipients. The value is a digit of their phone numbers."""

    LONG_CAMPAIGN = 1
    SINGLE_MESSAGES = 2
    SHORT_CAMPAIGNS = 3
    STOPPED_CAMPAIGNS = 4
    CONTACTS = 5

    def person(self, index: int) -> str:
        """Returns a phone number, without the plus sign. The numbers sort like their indexes."""
        return f"96650{self.value}{index:06d}"


def index_of(person: str) -> int:
    return int(person[-6:])


def group_field(group: int) -> str:
    return f"group {group}"


def address_of(node: int) -> str:
    return f"10.77.0.{node}"
