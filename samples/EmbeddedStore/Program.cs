using System.Net;
using RaftKv.Client;
using RaftKv.Etcd;
using RaftKv.Extensions;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaftKvServer(builder.Configuration.GetSection("Raft"));

if (builder.Configuration["Etcd"] is { } address)
    builder.Services.AddEtcdApi(new EtcdOptions { EndPoint = IPEndPoint.Parse(address) });

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapPut("/keys/{key}", (string key, string value, Clerk store) => store.PutAsync(key, value));
app.MapGet("/keys/{key}", async (string key, Clerk store) =>
    await store.GetStringAsync(key) is { } value ? Results.Text(value) : Results.NotFound());
app.Run();
