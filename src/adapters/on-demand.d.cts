export function loadPino(): unknown
export function loadPinoPretty(): unknown
export function loadNats(): unknown
export function loadOpenTelemetry(): unknown
export function loadHonoServer(): unknown
export function loadAsn1(): unknown
export function loadX509(): unknown
