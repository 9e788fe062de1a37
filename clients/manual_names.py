"""The names that the manual uses in place of those of the API. Both packages accept them too."""

FIELDS = {
    "instance": "number",
    "instances": "numbers",
    "batch": "campaign",
    "batches": "campaigns",
    "batch_id": "campaign_id",
    "skip_batch_statuses": "skip_campaign_statuses",
}

WORDS = {**FIELDS, "suppression": "opt_out", "suppressions": "opt_outs"}


def method_name(name: str) -> str:
    # The API has its own `get_campaign`, which includes the retries.
    if name == "get_batch":
        return name
    return "_".join(WORDS.get(word, word) for word in name.split("_"))
