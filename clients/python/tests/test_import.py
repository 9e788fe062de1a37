"""Models are loaded at their first use, so that the import is fast."""

import subprocess
import sys

PROGRAM = """
import sys
from concurrent.futures import ThreadPoolExecutor
import zajil

assert not [name for name in sys.modules if name.startswith("zajil.generated.models.")]
sys.setswitchinterval(1e-6)
fields = {"instance": "shop", "messages": [{"recipient": "+966501234567"}]}
bodies = ThreadPoolExecutor(16).map(lambda _: zajil.SendBulk(**fields).to_dict(), range(16))
assert list(bodies) == [fields] * 16

from zajil import *
assert Client and Batch and BulkMessageDict and not hasattr(zajil, "Nothing")
"""


def test_models_are_loaded_at_their_first_use() -> None:
    subprocess.run([sys.executable, "-c", PROGRAM], check=True)


def test_no_model_warns_when_it_is_loaded() -> None:
    program = "from zajil import *"
    subprocess.run(
        [sys.executable, "-W", "error::UserWarning", "-c", program], check=True
    )
