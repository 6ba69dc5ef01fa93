var builder = DistributedApplication.CreateBuilder(args);
var jobs = builder.AddRaftKvServers(
    "jobs", "../JobService/JobService.csproj", section: "Jobs", server => server.WithHttpEndpoint());
if (builder.Configuration["Data"] is { } directory)
    jobs.WithDataDirectory(directory);
builder.Build().Run();
