"""The tokens of CI platforms, with their documented claims, for the issuer of oidc_issuer.py.

    with Issuer() as issuer, GitHubTokens(issuer) as github:
        token = job_token(issuer, "gitlab", "https://signer.example", ref_protected="false")
        environment = github.environment  # what a job with `id-token: write` gets
        entry = signer_issuer(issuer, "github", service="trainer", key="trainer", ...)  # for signer.yaml

The claims follow docs.github.com/en/actions/reference/security/oidc, docs.gitlab.com/ci/secrets/id_token_authentication
and kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin. An override of None removes a claim.
"""

import contextlib
import http.server
import json
import secrets
import ssl
import threading
import time
import uuid
from http import HTTPStatus
from typing import Any

from oidc_issuer import Fields, Issuer, present, query_of

COMMIT = "714a629c0b401fdce83e847fc9589983fc6f46bc"
WORKFLOW = "acme/scorer/.github/workflows/release.yml@refs/heads/main"
STARTER_ID, STARTER_LOGIN = "583231", "octo-alice"
SERVICE_ACCOUNT_UID = "14ee3fa4-a7e2-420f-9f9a-dbc4507c3798"

# The claims that a signer's rule binds for each platform's job.
RULE_CLAIMS: dict[str, Fields] = {
    "github": {"repository_id": "74", "repository_owner_id": "65", "workflow_ref": WORKFLOW},
    "gitlab": {"project_id": "20", "namespace_id": "72", "ref_path": "refs/heads/main", "ref_protected": "true"},
    "kubernetes": {"namespace": "training", "service_account": "trainer", "service_account_uid": SERVICE_ACCOUNT_UID},
}


def github_claims() -> Fields:
    """Return the claims of a job that a push to the main branch started."""
    return {
        "sub": "repo:acme/scorer:ref:refs/heads/main",
        "actor": STARTER_LOGIN,
        "actor_id": STARTER_ID,
        "base_ref": "",
        "check_run_id": "5501",
        "event_name": "push",
        "head_ref": "",
        "job_workflow_ref": WORKFLOW,
        "job_workflow_sha": COMMIT,
        "ref": "refs/heads/main",
        "ref_protected": "true",
        "ref_type": "branch",
        "repository": "acme/scorer",
        "repository_id": "74",
        "repository_owner": "acme",
        "repository_owner_id": "65",
        "repository_visibility": "private",
        "run_attempt": "1",
        "run_id": "9001",
        "run_number": "10",
        "runner_environment": "github-hosted",
        "sha": COMMIT,
        "workflow": "release",
        "workflow_ref": WORKFLOW,
        "workflow_sha": COMMIT,
    }


def gitlab_claims() -> Fields:
    """Return the claims of a job that a push to the protected main branch started."""
    return {
        "sub": "project_path:acme/scorer:ref_type:branch:ref:main",
        "namespace_id": "72",
        "namespace_path": "acme",
        "project_id": "20",
        "project_path": "acme/scorer",
        "project_visibility": "private",
        "job_namespace_id": "72",
        "job_namespace_path": "acme",
        "job_project_id": "20",
        "job_project_path": "acme/scorer",
        "user_id": STARTER_ID,
        "user_login": STARTER_LOGIN,
        "user_email": f"{STARTER_LOGIN}@acme.example",
        "user_access_level": "maintainer",
        "pipeline_id": "574",
        "pipeline_source": "push",
        "job_id": "302",
        "ref": "main",
        "ref_type": "branch",
        "ref_path": "refs/heads/main",
        "ref_protected": "true",
        "runner_id": 1,
        "runner_environment": "self-hosted",
        "sha": COMMIT,
        "ci_config_ref_uri": "gitlab.example.com/acme/scorer//.gitlab-ci.yml@refs/heads/main",
        "ci_config_sha": COMMIT,
    }


def kubernetes_claims(
    namespace: str = "training", service_account: str = "trainer", uid: str = SERVICE_ACCOUNT_UID
) -> Fields:
    """Return the claims of a projected token of a pod."""
    return {
        "sub": f"system:serviceaccount:{namespace}:{service_account}",
        "kubernetes.io": {
            "namespace": namespace,
            "node": {"name": "worker-1", "uid": "646e7c5e-32d6-4d42-9dbd-e504e6cbe6b1"},
            "pod": {"name": "trainer-69cbfb9798-jv9gn", "uid": "778a530c-b3f4-47c0-9cd5-ab018fb64f33"},
            "serviceaccount": {"name": service_account, "uid": uid},
        },
    }


def job_token(issuer: Issuer, platform: str, audience: str, lifetime_s: int = 300, **claims: Any) -> str:
    """Return a signed token of the platform's job. Kubernetes puts the audience into a list."""
    now = int(time.time())
    standard = {
        "iss": issuer.url,
        "aud": [audience] if platform == "kubernetes" else audience,
        "jti": str(uuid.uuid4()),
        "iat": now,
        "nbf": now - 5,
        "exp": now + lifetime_s,
    }
    own = {"github": github_claims, "gitlab": gitlab_claims, "kubernetes": kubernetes_claims}[platform]()
    return issuer.keys[0].sign(standard | own | claims)


def signer_issuer(issuer: Issuer, platform: str, starter: str = "alice", **rule: Any) -> Fields:
    """Return an entry of a signer's `issuers` with one rule for the platform's job, whose author is `starter`."""
    has_starter = platform != "kubernetes"
    defaults = {"claims": RULE_CLAIMS[platform], "authors": None if has_starter else [starter]}
    people = {STARTER_ID: starter} if has_starter else None
    web_url = "https://gitlab.example.com" if platform == "gitlab" else None  # the issuer's own URL may lack TLS
    entry = {"issuer": issuer.url, "platform": platform, "people": people, "web_url": web_url}
    return present(entry | {"rules": [present(defaults | rule)]})


class GitHubTokens:
    """The endpoint from which a job of GitHub Actions requests its tokens. Use it in a `with`.

    A test may change the public attributes at any time.
    """

    def __init__(self, issuer: Issuer, tls: ssl.SSLContext | None = None, host: str = "127.0.0.1") -> None:
        self.claims: Fields = {}  # overrides
        self.lifetime_s = 300
        self.status = HTTPStatus.OK  # another status refuses every request
        self.audiences: list[str] = []  # of the tokens that were issued
        self.tokens: list[str] = []
        self._issuer, self._secret = issuer, secrets.token_urlsafe()
        answer = self._answer

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                status, document = answer(self.path, self.headers.get("Authorization", ""))
                body = json.dumps(document).encode()
                with contextlib.suppress(OSError):  # the client has given up
                    self.send_response_only(status)
                    self.send_header("Content-Type", "application/json")
                    self.send_header("Content-Length", str(len(body)))
                    self.end_headers()
                    self.wfile.write(body)

        self._server = http.server.ThreadingHTTPServer((host, 0), Handler)
        if tls:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        # As on GitHub, the URL already has a query, to which a client appends `&audience=`.
        self.url = f"{'https' if tls else 'http'}://{host}:{self._server.server_port}/idtoken?api-version=2.0"
        self.environment = {"ACTIONS_ID_TOKEN_REQUEST_URL": self.url, "ACTIONS_ID_TOKEN_REQUEST_TOKEN": self._secret}
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self) -> GitHubTokens:
        return self

    def __exit__(self, *_: object) -> None:
        self._server.shutdown()
        self._server.server_close()

    def _answer(self, target: str, authorization: str) -> tuple[int, Fields]:
        scheme, _, secret = authorization.partition(" ")
        query = query_of(target)
        if (scheme.lower(), secret) != ("bearer", self._secret):
            return HTTPStatus.UNAUTHORIZED, {"message": "Bad credentials"}
        if query.get("api-version") != "2.0":
            return HTTPStatus.BAD_REQUEST, {"message": "No api-version was supplied"}
        if self.status != HTTPStatus.OK:
            return self.status, {"message": self.status.phrase}
        audience = query.get("audience", "https://github.com/acme")
        token = job_token(self._issuer, "github", audience, self.lifetime_s, **self.claims)
        self.audiences.append(audience)
        self.tokens.append(token)
        return HTTPStatus.OK, {"value": token}
