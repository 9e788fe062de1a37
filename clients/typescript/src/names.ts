// Lets requests use the manual's names, such as `number`, in place of those of the API.

/** The manual's name for each name of the API. */
type Names = Record<string, string>;

type Renamed<T, N extends Names> = {
	[K in keyof T as K extends keyof N ? N[K] : K]: T[K];
};

/** A request whose parameters and body have the names of the API, or those of the manual. */
export type Named<T, N extends Names> =
	| T
	| Renamed<{ [K in keyof T]: K extends "body" ? Renamed<T[K], N> : T[K] }, N>;

/** Returns the request with the names of the API. Nested objects can have the user's own keys. */
export function renamed<T>(request: object, names: Names): T {
	const result = withApiNames(request, names);
	// A body can also be a file.
	if (
		result.body &&
		Object.values(names).some((name) => name in Object(result.body))
	) {
		result.body = withApiNames(result.body, names);
	}
	return result as T;
}

function withApiNames(fields: object, names: Names): Record<string, unknown> {
	const result: Record<string, unknown> = { ...fields };
	for (const [name, manual] of Object.entries(names)) {
		if (result[manual] === undefined) {
			continue;
		}
		if (result[name] !== undefined) {
			throw new TypeError(`${manual} and ${name} mean the same: give only one`);
		}
		result[name] = result[manual];
		delete result[manual];
	}
	return result;
}
