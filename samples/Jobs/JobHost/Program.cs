var builder = DistributedApplication.CreateBuilder(args);
var data = builder.Configuration["Data"] ?? Path.Combine(Path.GetTempPath(), "jobs");
foreach (var id in new[] { "1", "2", "3" })
{
    builder.AddProject<Projects.JobService>($"jobs-{id}")
        .WithHttpEndpoint()
        .WithHttpHealthCheck("/health")
        .WithEnvironment("Jobs__Id", id)
        .WithEnvironment("Jobs__DataDirectory", Path.Combine(data, id))
        .WithEnvironment("Jobs__Start", "Auto");
}

builder.Build().Run();
