using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(1) };
for (var id = 1; id <= 50; id++)
    await AskAsync(HttpMethod.Put, id);
var lost = 0;
for (var id = 1; id <= 50; id++)
    lost += await AskAsync(HttpMethod.Get, id) == "paid" ? 0 : 1;
Console.WriteLine($"{lost} of 50 orders are lost");
return lost == 0 ? 0 : 1;

// Retries until the service reports success.
async Task<string> AskAsync(HttpMethod method, int id)
{
    while (true)
    {
        await Task.Delay(100);
        try
        {
            using var response = await http.SendAsync(new(method, $"http://node1:8080/orders/{id}"));
            return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        }
        catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
        {
            Console.WriteLine($"order {id}: {problem.Message}");
        }
    }
}
