// Perses' own view of a dashboard, without its server. It shows dashboard.json, and asks the data source in source.json.
import { ThemeProvider, CssBaseline } from '@mui/material';
import { ChartsProvider, SnackbarProvider, generateChartsTheme, getTheme } from '@perses-dev/components';
import { ViewDashboard } from '@perses-dev/dashboards';
import { PluginRegistry, ValidationProvider, dynamicImportPluginLoader, getPluginModuleCompoundKey } from '@perses-dev/plugin-system';
import * as sources from '@perses-dev/datasource-variable-plugin';
import * as prometheus from '@perses-dev/prometheus-plugin';
import * as stat from '@perses-dev/stat-chart-plugin';
import * as table from '@perses-dev/table-plugin';
import * as graph from '@perses-dev/timeseries-chart-plugin';
import { QueryClient, QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { BrowserRouter } from 'react-router-dom';
import { QueryParamProvider } from 'use-query-params';
import { ReactRouter6Adapter } from 'use-query-params/adapters/react-router-6';

// A package exports each plugin by its name, but the registry looks it up by kind, name and version.
const loader = dynamicImportPluginLoader([sources, prometheus, stat, table, graph].map((module) => {
  const resource = module.getPluginModule();
  const plugins = resource.spec.plugins.map(({ kind, spec: { name } }) => [getPluginModuleCompoundKey({ ...resource.metadata, kind, name }), module[name]]);
  return { resource, importPlugin: async () => Object.fromEntries(plugins) };
}));
const theme = getTheme('light');
const load = async (name) => (await fetch(name)).json();

Promise.all([load('dashboard.json'), load('source.json')]).then(([dashboard, source]) => {
  const api = {
    getDatasource: async () => undefined,
    listDatasources: async () => [],
    getGlobalDatasource: async () => source,
    listGlobalDatasources: async () => [source],
  };
  createRoot(document.getElementById('root')).render(
    <ThemeProvider theme={theme}>
      <CssBaseline />
      <ChartsProvider chartsTheme={generateChartsTheme(theme, {})}>
        <SnackbarProvider>
          <QueryClientProvider client={new QueryClient({ defaultOptions: { queries: { retry: false } } })}>
            <BrowserRouter>
              <QueryParamProvider adapter={ReactRouter6Adapter}>
                <PluginRegistry pluginLoader={loader}>
                  <ValidationProvider>
                    <ViewDashboard dashboardResource={dashboard} datasourceApi={api} dashboardTitleComponent={<h2>{dashboard.spec.display.name}</h2>} isReadonly />
                  </ValidationProvider>
                </PluginRegistry>
              </QueryParamProvider>
            </BrowserRouter>
          </QueryClientProvider>
        </SnackbarProvider>
      </ChartsProvider>
    </ThemeProvider>);
});
