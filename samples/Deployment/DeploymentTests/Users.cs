using Xunit;

namespace Samples;

internal static class Users
{
    public static async Task SignUpAsync()
    {
        for (var id = 1; id <= 100; id++)
        {
            await CallAsync(HttpMethod.Put, $"users/{id}?name=user-{id}");
            var earlier = Random.Shared.Next(1, id + 1);
            Assert.Equal($"user-{earlier}", await CallAsync(HttpMethod.Get, $"users/{earlier}"));
            await Task.Delay(200);
        }
    }

    private static async Task<string> CallAsync(HttpMethod method, string path)
    {
        while (true)
        {
            // A new connection may reach another copy, as behind a load balancer.
            using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(2) };
            try
            {
                using var response = await http.SendAsync(new(method, $"http://accounts/{path}"));
                return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            }
            catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
            {
                await Task.Delay(500);
            }
        }
    }
}
