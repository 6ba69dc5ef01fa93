var app = WebApplication.Create(args);
app.MapPut("/orders/{id}", (string id) =>
{
    Directory.CreateDirectory("/data"); // on the simulated disk, not on yours
    using var file = File.OpenWrite($"/data/{id}");
    file.Write("paid"u8);
    file.Flush();
});
app.MapGet("/orders/{id}", (string id) => File.Exists($"/data/{id}") ? File.ReadAllText($"/data/{id}") : "unknown");
app.Run("http://*:8080");
