var builder = DistributedApplication.CreateBuilder(args);

var store = builder.AddRaftKv("store");

foreach (var name in (string[])["web-1", "web-2"])
{
    builder.AddDotnetProject(name, "../Web/Web.csproj")
        .WithHttpEndpoint()
        .WithHttpHealthCheck("/health")
        .WithReference(store)
        .WaitFor(store);
}

builder.Build().Run();
