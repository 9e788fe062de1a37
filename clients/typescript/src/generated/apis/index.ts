/* tslint:disable */
/* eslint-disable */
export * from './BatchesApi.js';
export * from './ContactsApi.js';
export * from './GeneralApi.js';
export * from './InstancesApi.js';
export * from './MediaApi.js';
export * from './MessagesApi.js';
export * from './PeopleApi.js';
export * from './SuppressionsApi.js';
export * from './TemplatesApi.js';
export * from './WebhooksApi.js';
