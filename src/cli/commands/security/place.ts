export { serverWith } from '../../../host/authority/place.ts'
