"""A bot for login codes, written with pywa. It prints what it does as lines of JSON.

`/verify` sends a code and waits for the person to type it. `/cancel` ends that wait. `/offer`
sends a template through the Marketing Messages API.
"""

import json
import secrets
import time
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, HTTPServer
from os import environ
from threading import Thread
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import httpx
from pywa import WhatsApp, errors, filters, handlers, types
from pywa.types import templates

session = httpx.Client(timeout=60, trust_env=False)
wa = WhatsApp(
    phone_id=environ["PHONE_NUMBER_ID"],
    token=environ["TOKEN"],
    app_secret=environ["APP_SECRET"],
    verify_token=environ["VERIFY_TOKEN"],
    session=session,
)
# The constructor has set Meta's URL.
session.base_url = httpx.URL(f"{environ['BASE_URL']}/v25.0")


def report(event: str, **fields: object) -> None:
    print(json.dumps({"event": event, **fields}), flush=True)


def in_background(work: Callable[..., object], *arguments: object) -> None:
    Thread(target=work, args=arguments, daemon=True).start()


def report_when_waiting(code: str) -> None:
    """pywa has no event for this, and would miss a reply that comes earlier."""
    while not wa._listeners:
        time.sleep(0.01)
    report("waiting", code=code)


def log_in(request: Any) -> str:
    code = str(100_000 + secrets.randbelow(900_000))
    values = [templates.AuthenticationBody, templates.CopyCodeOTPButton]
    # Meta sends login codes only to phone numbers.
    sent = wa.send_template(
        request.from_user.wa_id,
        "login_code",
        templates.TemplateLanguage.ENGLISH_US,
        [part.params(otp=code) for part in values],
    )
    in_background(report_when_waiting, code)
    # In pywa 4.5.0, the filter for a command alone raises an error if a status arrives.
    is_cancel = filters.message & filters.command("cancel")
    is_code = filters.text & ~is_cancel
    try:
        answer = sent.wait_for_reply(filters=is_code, cancelers=is_cancel, timeout=60)
    except types.ListenerCanceled:
        return "Cancelled"
    return "Welcome" if answer.text == code else "Wrong code"


def on_verify(_: WhatsApp, request: types.Message) -> None:
    try:
        result = log_in(request)
        request.reply(result)
        report("result", text=result)
    except errors.WhatsAppError as error:
        report("result", code=error.code)


def on_offer(_: WhatsApp, request: types.Message) -> None:
    wa.send_template(
        request.from_user.wa_id,
        "autumn_offer",
        templates.TemplateLanguage.ENGLISH_US,
        [templates.BodyText.params("Sara", "20 %")],
        use_mm_lite_api=True,
    )
    report("offered")


class Webhook(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        query = dict(parse_qsl(urlsplit(self.path).query))
        token, challenge = query["hub.verify_token"], query["hub.challenge"]
        self.answer(*wa.webhook_challenge_handler(token, challenge))

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        refusal = wa.webhook_update_validator(body, self.headers["X-Hub-Signature-256"])
        if not refusal:
            # The handler waits for the person's next message, which is posted after this answer.
            in_background(wa.webhook_update_handler, body)
        self.answer(*(refusal or ("", 200)))

    def answer(self, text: str | None, status: int) -> None:
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write((text or "").encode())


wa.add_handlers(handlers.MessageHandler(on_verify, filters.command("verify")))
wa.add_handlers(handlers.MessageHandler(on_offer, filters.command("offer")))
server = HTTPServer(("127.0.0.1", 0), Webhook)
report("listening", url=f"http://127.0.0.1:{server.server_port}/")
server.serve_forever()
