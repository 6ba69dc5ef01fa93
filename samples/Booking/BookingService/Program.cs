using RaftKv.Extensions;
using Samples;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddReplicated<Bookings>(builder.Configuration.GetSection("Bookings"));
var app = builder.Build();
app.MapHealthChecks("/health");
app.Run();
