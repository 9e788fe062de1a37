// Fake Zajil server for tests: returns prepared responses, and records the requests.

import { createServer, type IncomingHttpHeaders, type Server } from "node:http";
import type { AddressInfo } from "node:net";

/** `lost` closes the connection without a response, and `cut` in the middle of the response. */
export type Answer =
	| "lost"
	| "cut"
	| "silent"
	| [status: number, body: object, headers?: Record<string, string>];

export const SENT = {
	success: true,
	data: {
		message_id: 12345,
		status: "pending",
		recipient: "+966501234567",
		message_type: "text",
		instance: { id: 1, name: "my-instance" },
		queued_at: "2026-01-15T08:00:00.000000Z",
	},
};

export function failure(error_code: string, fields: object = {}): object {
	return { success: false, message: "No.", error_code, ...fields };
}

/** Server that returns one of the answers to each request, in order, and records the requests. */
export class FakeZajil implements AsyncDisposable {
	readonly requests: {
		url: string;
		headers: IncomingHttpHeaders;
		body: Buffer;
	}[] = [];
	private readonly server: Server;

	private constructor(answers: Answer[]) {
		this.server = createServer(async (request, response) => {
			const parts: Buffer[] = [];
			for await (const part of request) parts.push(part);
			const { url = "", headers } = request;
			this.requests.push({ url, headers, body: Buffer.concat(parts) });
			const answer = answers.shift() ?? "lost";
			if (answer === "silent") return;
			if (answer === "lost") {
				request.socket.destroy();
				return;
			}
			const [status, body, more] = answer === "cut" ? [201, SENT] : answer;
			const content = JSON.stringify(body);
			response.writeHead(status, {
				"Content-Type": "application/json",
				"Content-Length": Buffer.byteLength(content),
				...more,
			});
			if (answer === "cut") {
				response.write(content.slice(0, 10), () => request.socket.destroy());
			} else {
				response.end(content);
			}
		});
	}

	static async start(...answers: Answer[]): Promise<FakeZajil> {
		const fake = new FakeZajil(answers);
		await new Promise<void>((resolve) => {
			fake.server.listen(0, "127.0.0.1", resolve);
		});
		return fake;
	}

	get url(): string {
		const { port } = this.server.address() as AddressInfo;
		return `http://127.0.0.1:${port}`;
	}

	/** Returns the values of a header in all requests. */
	headers(name: string): unknown[] {
		return this.requests.map((request) => request.headers[name]);
	}

	async [Symbol.asyncDispose](): Promise<void> {
		this.server.closeAllConnections();
		this.server.close();
	}
}
