<?php

// Defines Http::zajil(), a client of the Integration API that repeats requests safely. Copy this
// code into boot() of a service provider, such as AppServiceProvider.

use GuzzleHttp\Middleware;
use GuzzleHttp\Psr7\Utils;
use Illuminate\Support\Facades\Http;
use Illuminate\Support\Str;

Http::macro('zajil', function () {
    // Zajil carries out only one of several requests with the same key.
    $identify = fn ($request) => $request->getMethod() !== 'POST' || $request->hasHeader('Idempotency-Key')
        ? $request
        : $request->withHeader('Idempotency-Key', Str::random(40));

    // Repeat a request if there was no response, if a limit was reached, or if Zajil still works on
    // an earlier attempt.
    $isTemporary = fn ($response) => $response === null
        || in_array($response->getStatusCode(), [408, 429, 502, 503, 504])
        || preg_match('/"(idempotency_in_flight|row_gap)"/', $response->getBody());

    $seconds = fn ($attempt, $response) => $response && $response->hasHeader('Retry-After')
        ? min(60, (int) $response->getHeaderLine('Retry-After'))
        : 2 ** ($attempt - 1);

    // Accept the manual's names, such as /campaigns and 'number', beside those of the API.
    $rename = function ($request) {
        $uri = $request->getUri();
        $path = strtr($uri->getPath(), ['/v1/numbers' => '/v1/instances', '/v1/campaigns' => '/v1/batches', '/v1/opt-outs' => '/v1/suppressions']);
        $query = $uri->getQuery();
        // The keys in an uploaded file are your own.
        $hasFields = $request->getHeaderLine('Content-Type') === 'application/json' && ! preg_match('~/(recipients|import|media)$~', $path);
        $body = $hasFields ? json_decode($request->getBody()) : null;
        foreach (['number' => 'instance', 'numbers' => 'instances', 'campaigns' => 'batches', 'campaign_id' => 'batch_id'] as $ours => $api) {
            $query = preg_replace("/(^|&)$ours=/", "$1$api=", $query);
            if (isset($body->$ours) && ! isset($body->$api)) {
                $body->$api = $body->$ours;
                unset($body->$ours);
                $json = json_encode($body);
                $request = $request->withBody(Utils::streamFor($json))->withHeader('Content-Length', (string) strlen($json));
            }
        }

        return $request->withUri($uri->withPath($path)->withQuery($query));
    };

    return Http::baseUrl(config('services.zajil.url').'/integration/v1')
        ->withHeaders(['X-API-Key' => config('services.zajil.key')])
        ->timeout(30)
        ->withMiddleware(Middleware::mapRequest($rename))
        // Add the key before the retries, so that a repeated request has the same key.
        ->withMiddleware(Middleware::mapRequest($identify))
        ->withMiddleware(Middleware::retry(
            fn ($repeated, $request, $response) => $repeated < 5 && $isTemporary($response),
            fn ($attempt, $response) => 1000 * $seconds($attempt, $response),
        ));
});
