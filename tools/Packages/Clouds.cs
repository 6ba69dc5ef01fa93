using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.SQS;
using Azure.Security.KeyVault.Secrets;
using Azure.Storage;
using Azure.Storage.Blobs;
using Google.Apis.Auth.OAuth2;
using Google.Cloud.PubSub.V1;
using Google.Cloud.Storage.V1;
using static RaftKv.Packages.MockApi;

namespace RaftKv.Packages;

/// <summary>Each client gets credentials and an endpoint, so that it looks for no metadata server.</summary>
internal static class Clouds
{
    private static BasicAWSCredentials AwsKey => new("dummy", "dummy");

    private static GoogleCredential GoogleToken => GoogleCredential.FromAccessToken("dummy");

    public static async Task<string> S3Async()
    {
        using var client = new AmazonS3Client(AwsKey, new AmazonS3Config { ServiceURL = Url, ForcePathStyle = true });
        await client.PutObjectAsync(new() { BucketName = "bucket", Key = "key", ContentBody = Word });
        return await ReceivedAsync();
    }

    public static async Task<string> SqsAsync()
    {
        using var client = new AmazonSQSClient(AwsKey, new AmazonSQSConfig { ServiceURL = $"{Url}/sqs" });
        var queue = await client.CreateQueueAsync(Word);
        return queue.QueueUrl;
    }

    public static async Task<string> DynamoDbAsync()
    {
        var config = new AmazonDynamoDBConfig { ServiceURL = $"{Url}/dynamodb" };
        using var client = new AmazonDynamoDBClient(AwsKey, config);
        var found = await client.GetItemAsync("items", new() { ["id"] = new("1") });
        return found.Item["name"].S;
    }

    public static async Task<string> BlobsAsync()
    {
        var key = new StorageSharedKeyCredential("dummy", Convert.ToBase64String("dummy"u8));
        await new BlobClient(new Uri($"{Url}/blobs/one"), key).UploadAsync(BinaryData.FromString(Word));
        return await ReceivedAsync();
    }

    public static async Task<string> KeyVaultAsync()
    {
        KeyVaultSecret secret = await new SecretClient(new Uri(Url), Identity.AzureCredential).GetSecretAsync("one");
        return secret.Value;
    }

    public static async Task<string> GoogleStorageAsync()
    {
        var builder = new StorageClientBuilder { BaseUri = $"{Url}/storage/", Credential = GoogleToken };
        using var client = await builder.BuildAsync();
        var found = await client.GetObjectAsync("bucket", Word);
        return found.Name;
    }

    public static async Task<string> PubSubAsync()
    {
        var builder = new PublisherServiceApiClientBuilder { Endpoint = $"{Url}:443", GoogleCredential = GoogleToken };
        var client = await builder.BuildAsync();
        var topic = await client.CreateTopicAsync(new TopicName("dummy", Word));
        return topic.Name;
    }
}
